/**
 * The semaphore behind `maxSteps`. A single worker grants permits in FIFO order. With several workers, a started job
 * cannot move to another worker, so it takes priority over jobs that can:
 *
 * 1. the next steps of started jobs;
 * 2. retries, unless failed retries have used more than half of the permits' recent time, and one more retry would give
 *    them more than half of the permits;
 * 3. new jobs, and jobs that loop or poll.
 *
 * The budget counts time instead of attempts, because a retry that fails fast is cheap, and a timeout is expensive.
 *
 * @module
 */

import { Semaphore, type SemaphoreWaiter } from "../../base/waiting/semaphore.ts";
import type { PermitUse } from "../../durable/shard/features.ts";
import { BORROWING_PAUSE, RETRY_CREDIT_MS } from "../limits.ts";
import type { WorkflowProcess } from "./process.ts";

/** A step's priority for a permit, highest first: a started job's next step, a retry, or a new job. */
export type PermitRank = "begun" | "retry" | "new";

/** An attempt that was not cancelled or stopped. A `Rejection` is not a failure. Times are on the local clock. */
export interface EndedAttempt {
  readonly beganAt: number;
  readonly endedAt: number;
  readonly isRetry: boolean;
  readonly hasFailed: boolean;
}

/** Limits the concurrent steps of one kind in this process, and reports its load for work stealing between nodes. */
export class StepPermits implements PermitUse {
  requests = 0;
  changedAt: number = Number.NEGATIVE_INFINITY;
  /** Holds the permits, and queues all waiters except prioritized retries. */
  readonly #semaphore: Semaphore;
  readonly #maxSteps: number;
  readonly #process: WorkflowProcess;
  #onWait: (() => void) | undefined;
  /**
   * The start time of the last attempt that got a permit without waiting. It is undefined between such an attempt's
   * request and its start. See `fullMs`.
   */
  #fullSince: number | undefined;
  /** The retries that wait, in their order, each with the function that grants its permit. */
  readonly #waitingRetries: Map<SemaphoreWaiter, () => void> = new Map();
  /** The tasks that hold a permit for a retry. They count from the grant, since their attempt may start much later. */
  readonly #retriesWithPermit: Set<object> = new Set();
  /** The time budget for retries. Failed retries subtract their duration, and all other attempts add theirs. */
  #retryCreditMs = RETRY_CREDIT_MS;
  /** The current streak of failed first attempts on this worker. */
  #failureStreak: { readonly count: number; readonly firstAt: number; readonly lastAt: number } | undefined;

  constructor(maxSteps: number, process: WorkflowProcess) {
    this.#semaphore = new Semaphore(maxSteps);
    // The free capacity is sent to other nodes as JSON, which cannot represent `Infinity`.
    this.#maxSteps = Math.min(Math.floor(maxSteps), Number.MAX_SAFE_INTEGER);
    this.#process = process;
  }

  get room(): number {
    const { isDraining, eventLoop } = this.#process;
    return isDraining || eventLoop.slices.steps.isBehind ? 0 : this.#maxSteps - this.size;
  }

  /**
   * The time until which this worker borrows no shards from other nodes, because its steps keep failing. The pause must
   * expire by itself, because a worker without work has no successful step that could end it.
   */
  get pausedUntil(): number {
    const { failures, minMs, maxMs } = BORROWING_PAUSE;
    if (this.#failureStreak === undefined || this.#failureStreak.count < failures) return -Infinity;
    const { firstAt, lastAt } = this.#failureStreak;
    return lastAt + Math.min(Math.max(lastAt - firstAt, minMs), maxMs);
  }

  /** The number of running and waiting attempts. */
  get size(): number {
    return this.#semaphore.size + this.#waitingRetries.size;
  }

  /** The number of running attempts. */
  get taken(): number {
    return this.#semaphore.taken;
  }

  get waiting(): number {
    return this.#semaphore.waiting + this.#waitingRetries.size;
  }

  /** For how long no attempt has found a free permit. The result has a meaning only while attempts wait. */
  fullMs(now: number): number {
    return now - (this.#fullSince ?? now);
  }

  shareWith(onWait: (() => void) | undefined): void {
    this.#onWait = onWait;
  }

  /** Takes a permit for a new attempt of `task`. Returns a waiter only if the attempt has to queue. */
  request(rank: PermitRank, task: object): SemaphoreWaiter | undefined {
    this.requests++;
    if (this.size < this.#maxSteps) this.#fullSince = undefined;
    if (rank === "retry" && this.size < this.#maxSteps) this.#retriesWithPermit.add(task);
    if (this.#onWait === undefined || this.size < this.#maxSteps) return this.#semaphore.enter();
    this.#onWait();
    if (rank !== "retry") return this.#semaphore.enter(rank === "begun");
    const { promise: granted, resolve: grant } = Promise.withResolvers<void>();
    const waiter = { granted };
    this.#waitingRetries.set(waiter, () => {
      this.#retriesWithPermit.add(task);
      grant();
    });
    return waiter;
  }

  /** Takes a permit for a running attempt that has released its own during a wait. */
  acquire(): Promise<void> | undefined {
    return this.#semaphore.acquire();
  }

  /** See {@linkcode Semaphore.leave}. */
  leave(waiter: SemaphoreWaiter): boolean {
    return this.#waitingRetries.delete(waiter) || this.#semaphore.leave(waiter);
  }

  /** Releases the permit of `task`, and grants it to the next waiter. */
  release(task: object): void {
    this.#retriesWithPermit.delete(task);
    // Refill the retry budget when nothing is waiting. If only retries are waiting, just cancel its deficit.
    if (this.waiting === 0) this.#retryCreditMs = RETRY_CREDIT_MS;
    else if (this.#semaphore.waiting === 0) this.#retryCreditMs = Math.max(this.#retryCreditMs, 0);
    // Retries lose their priority only if they are over their time budget and would also hold over half of the permits.
    // The budget alone is too strict, because one long timeout on a single permit can exhaust it.
    const isOverShare = this.#retryCreditMs < 0 && this.#retriesWithPermit.size + 1 > this.#maxSteps / 2;
    if (this.#waitingRetries.size === 0 || this.#semaphore.hasUrgent || isOverShare) return this.#semaphore.release();
    const [waiter, grant] = this.#waitingRetries.entries().next().value!;
    this.#waitingRetries.delete(waiter);
    grant();
  }

  /** Records that an attempt has begun. */
  began(now: number): void {
    this.changedAt = now;
    this.#fullSince ??= now;
  }

  /**
   * Updates the retry budget and the failure streak after an attempt. A failed retry does not extend the streak,
   * because its step has failed before, and so says nothing new about this worker.
   */
  count({ beganAt, endedAt, isRetry, hasFailed }: EndedAttempt): void {
    const ms = endedAt - beganAt;
    this.changedAt = endedAt;
    this.#retryCreditMs = Math.min(this.#retryCreditMs + (hasFailed && isRetry ? -ms : ms), RETRY_CREDIT_MS);
    if (!hasFailed) this.#failureStreak = undefined;
    else if (!isRetry) {
      const { count = 0, firstAt = endedAt } = this.#failureStreak ?? {};
      this.#failureStreak = { count: count + 1, firstAt, lastAt: endedAt };
    }
  }
}
