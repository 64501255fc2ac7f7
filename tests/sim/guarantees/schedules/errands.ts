/**
 * Durable actors that start and cancel workflows. Each stores what it has done, so the verdict needs no replies.
 * @module
 */

import { ask, Rejection } from "@cinema/cinema";
import {
  type DurableContextOf,
  DurableMethodActor,
  type Ended,
  type Entities,
  entity,
  workflow,
} from "@cinema/cinema/durable";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import type { Replicas, Verdict } from "../world/replicas.ts";
import type { Run } from "../world/run.ts";
import { STORE_EPOCH } from "../world/setup.ts";
import type { SchedulesHistory } from "./laws.ts";
import { BOSSES, type Errand, type Setup, type Verb } from "./plan.ts";

/** A workflow that ends within a history only if it is cancelled. */
const Chores = workflow("chore", (_: void, { sleep }) => sleep(86_400_000));

/** A workflow that an actor has started. */
interface Started {
  readonly key: string;
  readonly startedAt: number;
  readonly hasReply: boolean;
  /** Whether the actor has cancelled it after the start. */
  isCancelled: boolean;
  replies: number;
}

type Turn = { id: string; hasReply: boolean; verbs: readonly Verb[] };

class Boss extends DurableMethodActor<{ started: Record<string, Started> }> {
  act({ id, hasReply, verbs }: Turn, ctx: DurableContextOf<Boss>): void {
    for (const verb of verbs) {
      const started = this.state.started[id];
      if (verb === "reject") throw new Rejection("Never mind");
      if (verb === "cancel") {
        ctx.cancel(Chores, started?.key ?? id);
        if (started !== undefined) started.isCancelled = true;
      } else if (started === undefined) {
        const key = hasReply ? ctx.start(Chores, { input: undefined, reply: "ended" }) : id;
        if (!hasReply) ctx.start(Chores, key, undefined);
        this.state.started[id] = { key, startedAt: ctx.now, hasReply, isCancelled: false, replies: 0 };
      }
    }
  }
  ended({ key }: Ended<void>): void {
    Object.values(this.state.started).find((started) => started.key === key)!.replies++;
  }
  read(): Record<string, Started> {
    return this.state.started;
  }
}
const Bosses = entity<Boss>("boss");

/** How long before an errand's first turn a client cancels its key. */
const LEAD_MS = 2_500;

/** Plays the errands of a plan, and judges them. */
export class Errands {
  readonly #replicas: Replicas;
  /** For each key that a client has cancelled, the virtual time of the answer; `Infinity` without one. */
  readonly #cancelledAt: Map<string, number> = new Map();

  constructor(replicas: Replicas) {
    this.#replicas = replicas;
  }

  host(entities: Entities, { idleTimeout, hasQueue }: Setup): void {
    entities.host(Bosses, () => new Boss({ started: {} }), { idleTimeout });
    entities.host(Chores, { idleTimeout, ...hasQueue && { queue: { limit: 1 } } });
  }

  /** Plans the calls of an errand. */
  plan(errand: Errand): void {
    const { id, boss, hasReply, at, from } = errand;
    if (errand.isCancelledBefore) {
      const moment = { at: Math.max(0, at - LEAD_MS), waitsForMove: false, from };
      this.#replicas.at(moment, (run) => this.#cancel(run, id).catch(ignore("The cancellation stays in doubt")));
    }
    this.#replicas.at(errand, () => {
      for (const { afterMs, verbs } of errand.turns) {
        this.#replicas.later(afterMs, from, ({ entities }) => {
          this.#replicas.history.note(id, `${boss} is asked to ${verbs}`);
          ask(entities!.at(Bosses, boss)).act({ id, hasReply, verbs }).catch(ignore("The state shows what was done"));
        });
      }
    });
  }

  async read(entities: Entities): Promise<Verdict> {
    const states = await Promise.all(BOSSES.map((key) => ask(entities.at(Bosses, key)).read({}, { timeout: 60_000 })));
    const statuses = new Map((await Array.fromAsync(entities.list(Chores))).map(({ key, status }) => [key, status]));
    return (history) => {
      for (const [id, started] of states.flatMap(Object.entries)) {
        this.#judge(history, id, started, statuses.get(started.key));
      }
    };
  }

  async #cancel({ entities }: Run, key: string): Promise<void> {
    this.#cancelledAt.set(key, Infinity);
    await entities!.at(Chores, key).cancel();
    this.#replicas.history.note(key, "is cancelled by a client");
    this.#cancelledAt.set(key, this.#replicas.now);
  }

  #judge(history: SchedulesHistory, id: string, started: Started, status: string | undefined): void {
    const { isCancelled, hasReply, replies, startedAt } = started;
    if (!isCancelled && this.#mayClientCancel(id, startedAt)) return;
    const law = isCancelled ? "a cancel follows its start" : "a cancel spares a later start";
    history.cover(law);
    if (status === (isCancelled ? "undone" : "running") && replies === (isCancelled && hasReply ? 1 : 0)) return;
    history.violate(law, `The workflow is ${status}: ${JSON.stringify(started)}`, id);
  }

  /** Whether a client's cancellation can apply to a start that was sent at the store's time `startedAt`. */
  #mayClientCancel(key: string, startedAt: number): boolean {
    const at = this.#cancelledAt.get(key);
    return at !== undefined && startedAt <= STORE_EPOCH + at + this.#replicas.skewMsAt(at);
  }
}
