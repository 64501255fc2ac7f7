/**
 * The address of a pool, which chooses a worker for each message.
 * @module
 */

import type { ActorRef, SendOptions, SendResult, TrySendResult } from "../../addr.ts";
import { closedError } from "./ask.ts";
import type { Cell } from "../life/cell.ts";
import { type Loaded, loadOf, UNREADY } from "../running/load.ts";
import { RendezvousTable } from "../../../base/data/rendezvous.ts";
import { cellOf, fullError, refusedError } from "./sending.ts";
import { showAs } from "../reporting/shown.ts";
import { typeOf } from "./envelope.ts";
import type { AnyMessage } from "../../message.ts";
import { MessageRefusedError } from "../../errors/message_errors.ts";
import type { PoolOptions, Routing } from "../../pool_options.ts";
import { refuseUnknown } from "../../../base/options/check_options.ts";
import { pinMeta } from "../../meta.ts";

/** One worker of a pool. */
export interface PoolWorker {
  /** Decides which keys it gets. */
  readonly name: string;
  /** Its address. */
  readonly ref: ActorRef<AnyMessage>;
}

/** The position of one pool among its workers. */
interface Rotation {
  /** The index of the worker that was chosen last. */
  last: number;
}

/**
 * What all pools of the same workers share. A new pool continues where the newest one before it stands, so a pool for
 * each request uses all workers. It then rotates on its own, so that pools side by side each spread evenly.
 */
export interface PoolGroup {
  newest?: Rotation;
}

/** Where a pool gets its workers from: a list, or a group of a cluster. */
export interface PoolSource {
  /** The id of the pool. */
  readonly id: string;
  /** All workers, including those that have ended. Absent for a group, which may gain workers. */
  readonly fixedWorkers?: readonly PoolWorker[];
  /** The workers that take messages now. The array is replaced when they change. */
  readonly workers: () => readonly PoolWorker[];
  /** Receives the messages while there is no worker, and fails them with the appropriate error. */
  readonly fallback: ActorRef<AnyMessage>;
  /** Called once, when the pool first chooses among its workers without a key. */
  readonly group: () => PoolGroup;
  /** Reports a tell that has no key. */
  readonly deadLetter: (message: AnyMessage, error: MessageRefusedError) => void;
}

let lastSerial = 0;

/** The address that `pool()` returns. */
export class PoolAddr implements Loaded {
  readonly id: string;
  /** Tells pools of fixed workers apart in a deep comparison, because their id names only the first worker. */
  readonly "~serial": number | undefined;
  readonly #source: PoolSource;
  readonly #routing: Routing<never>;
  #rotation: Rotation | undefined;
  #table: RendezvousTable<PoolWorker> | undefined;
  /** Set while the load is read, because groups may contain each other's pools. */
  #isMeasuring = false;

  /** Creates the address; throws when the routing is unknown. */
  constructor(source: PoolSource, options: PoolOptions<never> | undefined) {
    refuseUnknown({ call: "pool()", names: ["routing"], instead: { key: "{ routing: { key } }" } }, options);
    const { routing = "round-robin" } = options ?? {};
    if (routing !== "round-robin" && routing !== "least-busy" && typeof routing?.key !== "function") {
      throw new TypeError('Cannot create a pool: routing must be "round-robin", "least-busy" or { key: a function }');
    }
    if (typeof routing === "object") refuseUnknown({ call: "routing in pool()", names: ["key"] }, routing);
    this.id = source.id;
    this["~serial"] = source.fixedWorkers && ++lastSerial;
    this.#source = source;
    this.#routing = routing;
    // At the top level, this call would put the class into the bundle of every program.
    if (!("toJSON" in this)) showAs("Pool", PoolAddr.prototype);
  }

  /** The actors behind a pool whose workers are all local actors or such pools. It is empty for any other address. */
  static cellsOf(ref: ActorRef<never>): readonly Cell[] {
    if (typeof ref !== "object" || ref === null || !(#source in ref)) return [];
    const cells: Cell[] = [];
    for (const worker of ref.#source.fixedWorkers ?? []) {
      const cell = cellOf(worker.ref);
      if (cell !== undefined) {
        cells.push(cell);
        continue;
      }
      const nested = PoolAddr.cellsOf(worker.ref);
      if (nested.length === 0) return [];
      for (const each of nested) cells.push(each);
    }
    return cells;
  }

  /** The workers, through all levels, of a fixed pool that does not route by key; otherwise the address itself. */
  static workersOf(ref: ActorRef<AnyMessage>): readonly ActorRef<AnyMessage>[] {
    const workers = #source in ref && typeof ref.#routing === "string" ? ref.#source.fixedWorkers : undefined;
    return workers?.flatMap((worker) => PoolAddr.workersOf(worker.ref)) ?? [ref];
  }

  /** Chooses the worker for a message, through all levels of fixed pools. Returns any other address unchanged. */
  static workerFor(ref: ActorRef<AnyMessage>, message: AnyMessage): ActorRef<AnyMessage> {
    if (!(#source in ref) || ref.#source.fixedWorkers === undefined) return ref;
    const worker = ref.#choose(message);
    return worker instanceof Error ? ref : PoolAddr.workerFor(worker, message);
  }

  /** A pool counts as idle while one worker can answer. Any measure of their loads would starve a large pool. */
  get "~load"(): number {
    if (this.#isMeasuring) return Infinity;
    this.#isMeasuring = true;
    let least = Infinity;
    for (const { ref } of this.#source.workers()) {
      least = Math.min(least, loadOf(ref));
      if (least < UNREADY) break;
    }
    this.#isMeasuring = false;
    return least < UNREADY ? 0 : least;
  }

  send(msg: AnyMessage, options?: SendOptions): Promise<unknown> {
    const ref = this.#choose(msg);
    return ref instanceof Error ? Promise.reject(ref) : ref.send(msg, options);
  }

  doSend(msg: AnyMessage, options?: SendOptions): Promise<SendResult> {
    const ref = this.#choose(msg);
    if (!(ref instanceof Error)) return ref.doSend(msg, options);
    this.#source.deadLetter(msg, ref);
    return Promise.resolve("refused");
  }

  trySend(msg: AnyMessage): TrySendResult {
    const ref = this.#choose(msg);
    return ref instanceof Error ? "refused" : ref.trySend(msg);
  }

  writable(): WritableStream<AnyMessage> {
    return new WritableStream<AnyMessage>({
      write: pinMeta(async (message, { signal }) => {
        const result = await this.doSend(message, { signal });
        if (result === "closed") throw closedError(this.id, typeOf(message));
        if (result === "full") throw fullError(this, message);
        if (result === "refused") throw refusedError(this, message);
      }),
    });
  }

  toString(): string {
    return this.id;
  }

  #choose(message: AnyMessage): ActorRef<AnyMessage> | MessageRefusedError {
    const workers = this.#source.workers();
    if (workers.length === 0) return this.#source.fallback;
    const routing = this.#routing;
    if (typeof routing === "string") {
      const rotation = this.#rotation ??= continueRotation(this.#source.group());
      rotation.last = bestWorker(workers, rotation.last + 1, routing === "round-robin" ? readinessOf : busynessOf);
      return workers[rotation.last]!.ref;
    }
    try {
      const key: unknown = routing.key(message as never);
      if (typeof key !== "string") throw new TypeError(`A key must be a string, not ${typeof key}`);
      if (this.#table?.candidates !== workers) this.#table = new RendezvousTable(workers, ({ name }) => name);
      return this.#table.choose(key)!.ref;
    } catch (cause) {
      const about = { target: this.id, messageType: typeOf(message), cause };
      return new MessageRefusedError(
        `Cannot send "${about.messageType}" to ${this.id}: routing.key() did not return a key for it`,
        about,
      );
    }
  }
}

function continueRotation(group: PoolGroup): Rotation {
  group.newest = { last: group.newest?.last ?? -1 };
  return group.newest;
}

/** The index of the worker with the lowest rank. The search begins at `start`, so that equal workers take turns. */
function bestWorker(workers: readonly PoolWorker[], start: number, rankOf: (ref: object) => number): number {
  let best = start % workers.length;
  let least = Infinity;
  for (let step = 0; step < workers.length && least > 0; step++) {
    const index = (start + step) % workers.length;
    const rank = rankOf(workers[index]!.ref);
    if (rank >= least) continue;
    best = index;
    least = rank;
  }
  return best;
}

/** Ranks a worker by its load. A local one that restarts cannot answer, however short its backoff is. */
function busynessOf(ref: object): number {
  const cell = cellOf(ref);
  return cell !== undefined && isRestarting(cell) ? UNREADY : loadOf(ref);
}

/** Like `busynessOf`, but ranks all workers that can answer alike. */
function readinessOf(ref: object): number {
  const cell = cellOf(ref);
  if (cell !== undefined) return isRestarting(cell) ? UNREADY : 0;
  const load = loadOf(ref);
  return load < UNREADY ? 0 : load;
}

function isRestarting({ loop }: Cell): boolean {
  return loop.stage === "restarting" || loop.incarnation!.isAborted;
}
