/**
 * Makes the calls of operators on the replicas, and lets the planned mishaps meet them in flight.
 * @module
 */

import { MessageError, Rejection } from "@cinema/cinema";
import type { Entities } from "@cinema/cinema/durable";
import type { Batch } from "../../../../src/store/batch.ts";
import { isFirstStart } from "../world/calm.ts";
import type { Replicas } from "../world/replicas.ts";
import type { Run } from "../world/run.ts";
import { CHAOS_TO_MS } from "../world/weather.ts";
import type { RepairsHistory } from "./laws.ts";
import { strike } from "./mishaps.ts";
import type { Mishap } from "./plan.ts";

/** The ways in which a call can end without a result. It is `"unknown"` also if the caller's process has died. */
export type Failure = "rejected" | "not-delivered" | "unknown";

const UNREAD_CHILD = "cannot be read, so the fork might run it twice";

export interface Call {
  /** The public method, as in `"WorkflowRef.skip"`. */
  readonly method: string;
  /** The id of the move, which mishaps name. */
  readonly id: string;
  /** The subject of its lines in the history. */
  readonly subject: string;
  /** The key whose commit carries the change. */
  readonly key: string;
  readonly from: number;
}

/** The replicas may still be recovering from a fault that has ended this long ago. */
const AFTERMATH_MS = 25_000;

export class Desk {
  readonly replicas: Replicas;
  readonly history: RepairsHistory;
  readonly #mishaps: readonly Mishap[];

  constructor(replicas: Replicas, mishaps: readonly Mishap[]) {
    this.replicas = replicas;
    this.history = replicas.history;
    this.#mishaps = mishaps;
  }

  /** The replica that no fault stops. */
  get edge(): Run {
    return this.replicas.fleet.runOf(this.replicas.setup.steadyHost!)!;
  }

  /** Whether no fault can have disturbed the replicas between two times. */
  isQuiet(from: number, to: number): boolean {
    return this.replicas.fleet.troublesIn(from - AFTERMATH_MS, to).every(isFirstStart);
  }

  /** Waits until one of the replicas is up, and its process runs. */
  async enter(from: number): Promise<Run> {
    for (;; await this.replicas.sleep(100)) {
      const { up } = this.replicas.fleet;
      const run = up[from % up.length];
      if (run !== undefined) await Promise.race([run.sleep(0), run.ended.promise]);
      if (run?.state === "up") return run;
    }
  }

  async call<T>(call: Call, act: (entities: Entities) => Promise<T>): Promise<T | Failure> {
    const { replicas, history } = this;
    const { method, id, subject } = call;
    const run = await this.enter(call.from);
    const sentAt = replicas.now;
    history.note(subject, `gets ${method} as ${id} from ${run.name}`);
    const disarm = this.#arm(call, run);
    const settled = act(run.entities!).then((result) => ({ result }), (error: unknown) => ({ error }));
    const end = await Promise.race([replicas.finishing(run, settled), run.ended.promise.then(() => undefined)]);
    disarm();
    history.note(subject, `answers ${id} with ${end === undefined ? "nothing" : Object.values(end)[0]}`);
    if (end === undefined) return "unknown";
    history.cover("a repair fails only in a fault");
    if ("result" in end) {
      if (end.result !== false) history.called(method);
      return end.result;
    }
    const { error } = end;
    if (error instanceof Rejection) {
      if (!error.message.includes(UNREAD_CHILD) || this.#isGraceful(sentAt)) return "rejected";
      history.excuse("a fork cannot read a child");
      return "not-delivered";
    }
    if (!(error instanceof MessageError) || this.#isGraceful(sentAt)) {
      history.violate("a repair fails only in a fault", `${method} as ${id}: ${error}`, subject);
    }
    history.count(`failed ${method}`);
    return error instanceof MessageError && error.outcome === "not-delivered" ? "not-delivered" : "unknown";
  }

  /** Whether replicas have at most come and gone gracefully since a call was sent, and shortly before. */
  #isGraceful(sentAt: number): boolean {
    return this.replicas.setup.weather === "calm" || this.isQuiet(sentAt, this.replicas.now);
  }

  /** Lets the mishaps of a call strike now, or at the next commit of its key. Returns a function that ends the wait. */
  #arm({ id, key }: Call, caller: Run): () => void {
    const { fleet, now } = this.replicas;
    const mishaps = this.#mishaps.filter(({ move }) => move === id && now < CHAOS_TO_MS);
    const watched = new AbortController();
    for (const mishap of mishaps) {
      if (mishap.kind === "lost request" || mishap.kind === "late request") {
        strike(fleet, mishap, caller, caller);
        continue;
      }
      for (const owner of fleet.living) {
        const watch = ({ actors }: Batch) => {
          if (!actors.keys().some((entityId) => entityId.endsWith(`/${key}`))) return;
          watched.abort();
          strike(fleet, mishap, caller, owner);
        };
        owner.storeLink.watchers.add(watch);
        watched.signal.addEventListener("abort", () => owner.storeLink.watchers.delete(watch));
      }
    }
    return () => watched.abort();
  }
}
