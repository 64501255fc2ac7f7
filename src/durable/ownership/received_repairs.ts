/**
 * Recognizes a repair that was resent; see `durable/repair/receipts.ts`. A repeat joins an attempt that is still open,
 * and otherwise looks for the receipt. Meanwhile later requests for its entity wait, so that they do not overtake it.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { onAbort } from "../../base/waiting/abort_listeners.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { AskTimeoutError } from "../../actor/errors/ask_timeout_error.ts";
import { notStoredError } from "../actor/turn/turn_errors.ts";
import { mailboxClosedError } from "../../keyed/actors/loaded_actors.ts";
import { needsReceipt, type ReadReceipt, type Receipt } from "../repair/receipts.ts";
import { isRequestId, REPAIR_ID_PREFIX } from "../../store/receipt_ids.ts";
import type { LocalShard } from "../../sharding/placement/own_shards.ts";
import { type Repairs, runNow, type RunOptions, undeliveredIfClosed } from "../../sharding/routing/shard_task.ts";

/**
 * How many results of repeated repairs a shard remembers. The first attempt may still arrive on the old connection
 * after its repeat, and must then not run again.
 */
const REPEATS_KEPT_MAX = 1_000;

/**
 * The repairs of each shard. Only a shard that has received a repair has an entry, so all other requests cost just one
 * lookup.
 */
const REPAIRS_BY_SHARD: WeakMap<LocalShard, ReceivedRepairs> = new WeakMap();

/** One attempt of a repair. */
interface RepairAttempt {
  readonly entityId: string;
  readonly name: string;
  readonly receipts: readonly string[];
  /** Whether an earlier attempt may have arrived. */
  readonly isRepeat: boolean;
}

/** A request other than a repair. */
interface OtherRequest extends Pick<RunOptions, "timeout" | "signal" | "wholeTimeout"> {
  readonly entityId: string;
  readonly messageType: string;
  /**
   * The clock that times the request's wait. It is undefined for a caller on another node, which enforces the timeout
   * itself.
   */
  readonly clock: Clock | undefined;
}

/** A request in an entity's queue. A repeat has no `start` while it reads its receipt. */
interface QueuedRequest {
  start: (() => void) | undefined;
}

/** How sharding sends and runs repairs. */
export const REPAIRS: Repairs = {
  withReceipt(task, calls) {
    const { request } = task;
    if (request.type !== "operate") return task;
    const { receipts: existing } = request.operation;
    if (existing === undefined && !needsReceipt(request.operation)) return task;
    const { from, n } = calls.nextCall();
    const operation = { ...request.operation, receipts: [...existing ?? [], `${REPAIR_ID_PREFIX}${from} ${n}`] };
    // A repair that already has a receipt comes from an HTTP request, which another replica may have handled before.
    return { ...task, request: { ...request, operation, ...existing && { isRepeat: true } } };
  },
  run(shard, request, options, clock) {
    const { stream: entityId } = request;
    if (request.type === "operate" && request.operation.receipts !== undefined) {
      const { operation: { name, receipts }, isRepeat = false } = request;
      return ReceivedRepairs.of(shard)
        .once({ entityId, name, receipts, isRepeat }, () => runNow(shard, request, options))
        .catch((error) => undeliveredIfClosed(shard, error));
    }
    if (!ReceivedRepairs.blocks(shard, entityId)) return runNow(shard, request, options);
    const { timeout, signal, wholeTimeout } = options;
    const messageType = request.type === "operate" ? request.operation.name : request.message.type;
    return ReceivedRepairs.of(shard).afterEarlier(
      { entityId, messageType, clock, timeout, signal, wholeTimeout },
      (remainingMs) => runNow(shard, request, options, remainingMs),
    );
  },
};

/** The repairs that one shard is performing, and the requests that wait behind them. */
class ReceivedRepairs {
  readonly #shard: LocalShard;
  /** The results of the open attempts, by the id of their first receipt. */
  readonly #openAttempts: Map<string, Promise<unknown>> = new Map();
  /** The results of the latest repeats, by the id of their first receipt. */
  readonly #repeatResults: Map<string, Promise<unknown>> = new Map();
  /** The waiting requests of each entity that has any, in the order of their arrival. */
  readonly #queues: Map<string, Set<QueuedRequest>> = new Map();

  private constructor(shard: LocalShard) {
    this.#shard = shard;
  }

  /** Returns the repairs of a shard. */
  static of(shard: LocalShard): ReceivedRepairs {
    if (!REPAIRS_BY_SHARD.has(shard)) REPAIRS_BY_SHARD.set(shard, new ReceivedRepairs(shard));
    return REPAIRS_BY_SHARD.get(shard)!;
  }

  /** Whether a request for an entity must wait behind a repeat. */
  static blocks(shard: LocalShard, entityId: string): boolean {
    const repairs = REPAIRS_BY_SHARD.get(shard);
    return repairs !== undefined && repairs.#queues.has(entityId);
  }

  /**
   * Calls `perform`, unless another attempt has done so. A first attempt calls it synchronously, unless requests are
   * queued.
   */
  once(attempt: RepairAttempt, perform: () => Promise<unknown>): Promise<unknown> {
    const { isRepeat } = attempt;
    const id = attempt.receipts[0]!;
    let result = this.#openAttempts.get(id) ?? (isRepeat ? undefined : this.#repeatResults.get(id));
    if (result === undefined) {
      result = this.#performInOrder(attempt, perform);
      this.#openAttempts.set(id, result);
      result.finally(() => this.#openAttempts.delete(id)).catch(ignore("Its attempts get the error"));
    } else if (isRepeat) {
      // If the attempt in flight fails, try again, because only the stored receipt shows whether that attempt took
      // effect.
      result = result.catch(() => this.once(attempt, perform));
    }
    // Remember the result for a first attempt that arrives late. An HTTP request does not need that, because each of
    // its attempts counts as a repeat, and so reads the stored receipt.
    if (isRepeat && !isRequestId(id)) this.#repeatResults.set(id, result);
    if (this.#repeatResults.size > REPEATS_KEPT_MAX) {
      this.#repeatResults.delete(this.#repeatResults.keys().next().value!);
    }
    return result;
  }

  /** Calls `run` with the rest of the request's timeout, once the earlier requests for its entity have started. */
  afterEarlier(request: OtherRequest, run: (timeout: number) => Promise<unknown>): Promise<unknown> {
    const { entityId, messageType, clock, signal, timeout = Infinity, wholeTimeout = timeout } = request;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const queuedAt = clock?.now();
      const leaveQueue = (): void => {
        timer?.cancel();
        removeAbortListener?.();
        this.#queues.get(entityId)?.delete(queued);
      };
      const fail = (error: unknown): void => {
        leaveQueue();
        reject(error);
      };
      const about = { target: `/${entityId}`, messageType, timeoutMs: wholeTimeout };
      const timeoutDetails = { started: undefined, queued: 1, busyMs: undefined, outcome: "not-delivered" } as const;
      const expire = (): void => fail(new AskTimeoutError({ ...about, ...timeoutDetails }));
      const timer = timeout === Infinity ? undefined : clock?.schedule(timeout, expire);
      const removeAbortListener = signal && onAbort(signal, () => fail(signal.reason));
      const queued = this.#enqueue(entityId, () => {
        leaveQueue();
        resolve(run(clock === undefined ? timeout : Math.max(0, timeout - (clock.now() - queuedAt!))));
      });
    });
  }

  #performInOrder(attempt: RepairAttempt, perform: () => Promise<unknown>): Promise<unknown> {
    const { entityId, isRepeat } = attempt;
    if (!isRepeat && !this.#queues.has(entityId)) return perform();
    return new Promise((resolve, reject) => {
      if (!isRepeat) return void this.#enqueue(entityId, () => resolve(perform()));
      const queued = this.#enqueue(entityId, undefined);
      const markReady = (start: () => void): void => {
        queued.start = start;
        this.#startReady(entityId);
      };
      this.#readReceipt(attempt).then(
        (receipt) => markReady(() => resolve(receipt === undefined ? perform() : receipt.answer)),
        (error) => markReady(() => reject(error)),
      );
    });
  }

  async #readReceipt({ entityId, name, receipts }: RepairAttempt): Promise<Receipt | undefined> {
    const operation: ReadReceipt = { name: "readReceipt", ids: receipts };
    try {
      return await this.#shard.operate(entityId, operation) as Receipt | undefined;
    } catch (cause) {
      if (!this.#shard.isOpen) throw mailboxClosedError(entityId, "its shard has moved");
      // The outcome is unknown, because an earlier attempt may be stored.
      throw notStoredError(entityId, { type: name }, { kind: "unknown", cause });
    }
  }

  #enqueue(entityId: string, start: QueuedRequest["start"]): QueuedRequest {
    const queued = { start };
    this.#queues.set(entityId, (this.#queues.get(entityId) ?? new Set<QueuedRequest>()).add(queued));
    return queued;
  }

  /** Starts the waiting requests synchronously, up to the first repeat that is still reading its receipt. */
  #startReady(entityId: string): void {
    const queue = this.#queues.get(entityId)!;
    for (const queued of queue) {
      if (queued.start === undefined) return;
      queue.delete(queued);
      queued.start();
    }
    this.#queues.delete(entityId);
  }
}
