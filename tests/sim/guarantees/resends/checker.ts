import { ask, type ContextOf, MessageError, MethodActor, Rejection, tell } from "@cinema/cinema";
import { type Entities, entity } from "@cinema/cinema/durable";
import type { Checker, Plan } from "../runner/checker.ts";
import { FAULTS } from "../world/faults.ts";
import { Fleet, FLEET_LAWS } from "../world/fleet.ts";
import type { Run, Workload } from "../world/run.ts";
import type { FleetSetup } from "../world/setup.ts";
import { EXCUSES, judge, LAWS, type Receipt, type ResendsHistory } from "./laws.ts";
import { type Call, draw, type Step, TIMEOUT_MS_MAX } from "./plan.ts";

/** Calls in-memory actors by key, mostly with idempotency keys, and counts how often each call is handled. */
export const resends: Checker<FleetSetup, Step> = {
  name: "resends",
  laws: { ...LAWS, ...FLEET_LAWS },
  excuses: EXCUSES,
  faults: [...FAULTS, "join", "resets"],
  seeds: {
    gate: [5001, 5007, 5015, 5052, 5067, 5073, 5078, 5095, 5104, 5122],
    faultless: [3],
    slow: 300,
    found: {
      1: "One actor handled a resent call twice",
      5133: "A close that timed out left timers",
      246111: 'A tell that was handled got the result "closed"',
    },
  },
  draw,
  play: (plan, history) => new Scene(plan, history).play(plan.steps),
};

class Tally extends MethodActor {
  readonly #record: (id: number) => Call;

  constructor(record: (id: number) => Call) {
    super();
    this.#record = record;
  }

  async add({ id }: { id: number }, ctx: ContextOf<Tally>): Promise<{ id: number; padding: string }> {
    const { workMs, replyLength } = this.#record(id);
    if (workMs > 0) await ctx.sleep(workMs);
    if (id % 4 === 0) throw new Rejection("No", id);
    return { id, padding: "x".repeat(replyLength) };
  }
}

const TALLIES = entity<Tally>("tally");

class Scene implements Workload {
  readonly #history: ResendsHistory;
  readonly #fleet: Fleet;
  readonly #receipts: Receipt[] = [];

  constructor({ seed, setup }: Plan<FleetSetup, Step>, history: ResendsHistory) {
    this.#history = history;
    this.#fleet = new Fleet(seed, setup, history, this);
  }

  async play(steps: readonly Step[]): Promise<void> {
    const fleet = this.#fleet;
    for (const step of steps) {
      if ("key" in step) fleet.inProcess(step.at, step.host, (run) => this.#call(run, step));
      else fleet.at(step.at, () => fleet.inject(step));
    }
    await fleet.play();
    await fleet.advance(TIMEOUT_MS_MAX);
    await fleet.close();
    for (const receipt of this.#receipts) judge(receipt, fleet);
  }

  opened(entities: Entities, run: Run): void {
    const record = (id: number) => {
      const { handledOn, call } = this.#receipts[id]!;
      this.#history.note(`#${id}`, `is handled on ${run.name}`);
      handledOn.push(run.name);
      return call;
    };
    entities.hostInMemory(TALLIES, (_key, _state?: number) => new Tally(record), { handover: () => 1, capacity: 4 });
  }

  async #call(run: Run, call: Call): Promise<void> {
    if (run.state !== "up") return;
    const { kind, key, idempotencyKey, timeout } = call;
    const id = this.#receipts.length;
    const receipt: Receipt = { id, call, handledOn: [] };
    this.#receipts.push(receipt);
    this.#history.note(`#${id}`, `is sent by ${run.name}`);
    const tally = run.entities!.at(TALLIES, key, { idempotencyKey });
    try {
      if (kind === "tell") {
        receipt.result = await tell(tally).add({ id }, { timeout });
      } else {
        receipt.repliedId = (await ask(tally).add({ id }, { timeout })).id;
        receipt.result = "answered";
      }
      this.#history.note(`#${id}`, `is ${receipt.result}`);
    } catch (error) {
      if (error instanceof Rejection) Object.assign(receipt, { result: "answered", repliedId: error.detail });
      else if (error instanceof MessageError) receipt.result = error.outcome;
      else throw error;
      this.#history.note(`#${id}`, `is ${receipt.result}: ${error}`);
    }
  }
}
