/**
 * A schedule that has no time within a history, so that it runs only what triggers and backfills request.
 * @module
 */

import { type Entities, type Workflow, workflow } from "@cinema/cinema/durable";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import type { History } from "../runner/history.ts";
import type { Run } from "../world/run.ts";
import { STORE_EPOCH } from "../world/setup.ts";
import type { Desk } from "./desk.ts";
import type { Law } from "./laws.ts";
import type { Request, Setup } from "./plan.ts";
import { DAY_MS } from "./shop.ts";

export const Reports: Workflow<void, void> = workflow<void, void>("report");

const NAME = "nightly";
const BACKFILL_DAYS = 3;

/** The runs of the schedule, and the requests for them. */
export class Reporting {
  /** For each key that has run, the idempotency keys of its step. */
  readonly #runs: Map<string, Set<string>> = new Map();
  readonly #promised: Set<string> = new Set();
  /** The keys that the triggers with the one idempotency key have returned. */
  readonly #keyed: Set<string> = new Set();
  /** How many runs the failed requests may have started. */
  #unknown = 0;
  readonly #desk: Desk;

  constructor(desk: Desk) {
    this.#desk = desk;
  }

  host(entities: Entities, run: Run, { busy }: Setup): void {
    entities.host(Reports, (_, { key, step }) =>
      step("sum", ({ idempotencyKey }) => {
        this.#runs.set(key, (this.#runs.get(key) ?? new Set<string>()).add(idempotencyKey));
        return run.sleep(100);
      }), { strict: true });
    entities.schedule(Reports, NAME).set({ cron: "0 3 * * *", busy }).catch(ignore("Each replica sets the schedule"));
  }

  async request({ kind, from, daysAgo, idempotencyKey }: Request): Promise<void> {
    const call = { method: `Schedule.${kind}`, id: kind, subject: NAME, key: NAME, from };
    const to = STORE_EPOCH - daysAgo * DAY_MS;
    const answer = await this.#desk.call(call, async (entities) => {
      const schedule = entities.schedule(Reports, NAME);
      if (kind === "backfill") return await schedule.backfill(to - BACKFILL_DAYS * DAY_MS, to);
      return [await schedule.trigger(idempotencyKey === null ? {} : { idempotencyKey }) ?? []].flat();
    });
    if (answer === "unknown") this.#unknown += kind === "backfill" ? BACKFILL_DAYS : 1;
    if (typeof answer === "string") return;
    for (const key of answer) {
      this.#promised.add(key);
      if (kind === "trigger" && idempotencyKey !== null) this.#keyed.add(key);
    }
  }

  judge(history: History<Law>): void {
    const violate = (text: string) => history.violate("a requested run happens once", text, NAME);
    for (const key of new Set([...this.#promised, ...this.#runs.keys()])) {
      const count = this.#runs.get(key)?.size ?? 0;
      history.cover("a requested run happens once");
      if (count !== 1) violate(`${key} has run ${count} times`);
    }
    const others = [...this.#runs.keys()].filter((key) => !this.#promised.has(key));
    if (others.length > this.#unknown) violate(`Nobody has requested ${others}`);
    if (this.#keyed.size > 1) violate(`One idempotency key has started ${[...this.#keyed]}`);
  }
}
