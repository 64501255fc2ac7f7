/**
 * Client-side concurrency limits for calls to workflows. A call with an explicit timeout bypasses them.
 *
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import { AskTimeoutError } from "../../actor/errors/ask_timeout_error.ts";
import type { Clock } from "../../base/clock.ts";
import { onAbort } from "../../base/waiting/abort_listeners.ts";
import { Semaphore, type SemaphoreWaiter } from "../../base/waiting/semaphore.ts";
import { MailboxFullError } from "../../actor/errors/message_errors.ts";
import { overloadError } from "../../keyed/errors.ts";
import type { LoadShedder } from "../../durable/actor/load_shedder.ts";
import { LARGE_LENGTH } from "../../durable/limits.ts";
import { exceedsMemoryLimit } from "../../durable/memory/memory_pressure.ts";
import { CALLS_BURST_MS, LARGE_CALL_LIMITS, WAITING_CALL_LIMITS, WORKFLOW_CALLS_MAX } from "../limits.ts";

export interface WorkflowCall extends SendOptions {
  readonly entityId: string;
  readonly type: string;
  /** The length of the encoded input or message, in characters. */
  readonly length?: number | undefined;
}

/** What the queues need of their process. */
export interface CallHost {
  workload(): LoadShedder;
  /** The queues with pending large calls, which the process flushes before it closes. */
  pacing(): Set<CallQueues>;
  /** The node that gets the calls to a workflow now; undefined without a cluster. */
  ownerOf(entityId: string): string | undefined;
}

/** A FIFO semaphore that limits the number of workflow calls in flight. */
class CallQueue extends Semaphore {
  /** When the queue last became non-empty. */
  since = 0;
  /** Whether the most recently completed call hit a full mailbox or timed out. */
  isFailing = false;

  /** Starts a new burst when the queue becomes non-empty. Earlier failures no longer count. */
  begin(now: number): void {
    this.since = now;
    this.isFailing = false;
  }
}

/** An adaptive limit on the total length of the large calls in flight to one node. */
class LargeCallQueue extends CallQueue {
  readonly id: string;

  constructor(id: string) {
    super(LARGE_CALL_LIMITS.first);
    this.id = id;
  }

  /**
   * Adapts the limit to the duration of a completed call. A fast call raises the limit by its own length, so the limit
   * doubles with each round trip. A slow call lowers the limit by its length.
   */
  adapt(length: number, tookMs: number): void {
    const { least, most, slowMs } = LARGE_CALL_LIMITS;
    this.permits = tookMs < slowMs ? Math.min(this.permits + length, most) : Math.max(this.permits - length, least);
  }
}

/** The waiting calls to one workflow. They all use the same queue, so that they stay in order. */
interface WaitingCalls {
  readonly queue: CallQueue;
  readonly waiters: Set<SemaphoreWaiter>;
}

/**
 * Queues this process's calls to one workflow kind.
 *
 * A call's default timeout starts when it leaves the queue, so a burst slows down but does not fail. Starts have their
 * own queue, so their backlog cannot delay a status or a cancel. Large calls are queued per node, so a hung node delays
 * no others. Small starts wait behind large ones, because jobs must run in the order of their starts.
 */
export class CallQueues {
  readonly #clock: Clock;
  readonly #host: CallHost;
  readonly #startQueue: CallQueue = new CallQueue(WORKFLOW_CALLS_MAX);
  readonly #otherCallsQueue: CallQueue = new CallQueue(WORKFLOW_CALLS_MAX);
  readonly #largeCallQueues: Map<string, LargeCallQueue> = new Map();
  readonly #waitingByWorkflow: Map<string, WaitingCalls> = new Map();

  constructor(clock: Clock, host: CallHost) {
    this.#clock = clock;
    this.#host = host;
  }

  /** Waits for a permit, and then calls `send`. Throws if the queue is overloaded. */
  async run(call: WorkflowCall, send: () => Promise<unknown>): Promise<unknown> {
    const { entityId, type, timeout, length = 0 } = call;
    const earlier = this.#waitingByWorkflow.get(entityId);
    const usesLargeQueue = length >= LARGE_LENGTH || (this.#largeCallQueues.size > 0 && this.#followsLargeStarts(call));
    const queue = earlier?.queue ??
      (usesLargeQueue ? this.#largeQueueOf(call) : type === "start" ? this.#startQueue : this.#otherCallsQueue);
    if (timeout !== Infinity && this.#isOverloaded(queue)) {
      this.#host.workload().refusedCalls++;
      throw overloadError(`/${entityId}`, type, "for workflows of this kind");
    }
    const isLarge = queue instanceof LargeCallQueue;
    const weight = isLarge ? Math.max(length, LARGE_LENGTH) : 1;
    const waiter = queue.enter(false, weight);
    if (waiter !== undefined && queue.waiting === 1) queue.begin(this.#clock.now());
    if (waiter !== undefined || earlier !== undefined) await this.#waitInQueue(call, queue, waiter);
    const sentAt = isLarge ? this.#clock.now() : 0;
    let failure: unknown;
    try {
      return await send();
    } catch (error) {
      throw failure = error;
    } finally {
      queue.isFailing = failure instanceof AskTimeoutError || failure instanceof MailboxFullError;
      if (isLarge) queue.adapt(weight, this.#clock.now() - sentAt);
      queue.release(weight);
      // Discard the adapted limit, because the connection may be slower by the next burst.
      if (isLarge && queue.taken === 0) this.#largeCallQueues.delete(queue.id);
      if (isLarge && this.#largeCallQueues.size === 0) this.#host.pacing().delete(this);
    }
  }

  /**
   * Flushes the queued large calls to a workflow, so that a call that bypasses the queues cannot overtake them. Returns
   * a promise to await before sending, if there were any.
   */
  flush(call: WorkflowCall): Promise<void> | undefined {
    const earlier = this.#waitingByWorkflow.get(call.entityId);
    if (!(earlier?.queue instanceof LargeCallQueue)) return undefined;
    for (const waiter of earlier.waiters) earlier.queue.admit(waiter);
    return this.#waitInQueue(call, earlier.queue, undefined);
  }

  /** Flushes all queued large calls during shutdown. Resolves once they are in flight. */
  async sendLarge(): Promise<void> {
    await Promise.all([...this.#waitingByWorkflow.keys()].map((entityId) => this.flush({ entityId, type: "close" })));
  }

  /**
   * Waits until the waiter `own` has its permit. If `own` is undefined, only lets the calls that have just got their
   * permits go first.
   */
  async #waitInQueue(
    { entityId, signal }: WorkflowCall,
    queue: CallQueue,
    own: SemaphoreWaiter | undefined,
  ): Promise<void> {
    const waiter = own ?? { granted: Promise.resolve() };
    const waiting = this.#waitingByWorkflow.get(entityId) ?? { queue, waiters: new Set() };
    this.#waitingByWorkflow.set(entityId, waiting);
    waiting.waiters.add(waiter);
    const workload = this.#host.workload();
    workload.waitingCalls++;
    try {
      await awaitPermit(queue, waiter, signal);
    } finally {
      workload.waitingCalls--;
      waiting.waiters.delete(waiter);
      if (waiting.waiters.size === 0) this.#waitingByWorkflow.delete(entityId);
    }
  }

  #largeQueueOf(call: WorkflowCall): LargeCallQueue {
    const id = this.#largeIdOf(call);
    let queue = this.#largeCallQueues.get(id);
    if (queue === undefined) this.#largeCallQueues.set(id, queue = new LargeCallQueue(id));
    this.#host.pacing().add(this);
    return queue;
  }

  #followsLargeStarts(call: WorkflowCall): boolean {
    return call.type === "start" && (this.#largeCallQueues.get(this.#largeIdOf(call))?.waiting ?? 0) > 0;
  }

  #largeIdOf({ entityId, type }: WorkflowCall): string {
    return `${type} ${this.#host.ownerOf(entityId)}`;
  }

  /** Whether to shed new calls, because queued calls are failing or a long backlog threatens the heap. */
  #isOverloaded(queue: CallQueue): boolean {
    if (queue.waiting === 0) return false;
    return queue.isFailing ||
      (this.#clock.now() - queue.since > CALLS_BURST_MS && exceedsMemoryLimit(queue.waiting, WAITING_CALL_LIMITS));
  }
}

/** Waits for a permit, unless `signal` aborts. A signal adds no microtasks, so calls stay in order. */
function awaitPermit(queue: Semaphore, waiter: SemaphoreWaiter, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const forget = signal && onAbort(signal, () => queue.leave(waiter) && reject(signal.reason));
    waiter.granted.then(() => (forget?.(), resolve()));
  });
}
