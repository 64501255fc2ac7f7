/**
 * Admission control: queues asks for the store and the CPU before their handlers run, while they can still be shed.
 *
 * The throttle is enabled only after an ask has timed out between its handler and its commit. Until then, an overload
 * cannot be distinguished from a burst that will finish in time. An actor takes only one place in each queue, however
 * many messages it has, so a hot key cannot starve other keys.
 *
 * A sudden overload makes all asks fail for a while, because the turns that have already run must be stored first.
 * @module
 */

import type { Clock } from "../../../base/clock.ts";
import type { Cell } from "../../../actor/runtime/life/cell.ts";
import type { PendingAsk } from "../../../actor/runtime/sending/ask.ts";
import { Semaphore } from "../../../base/waiting/semaphore.ts";
import { YIELD_AFTER_MS } from "../../../base/limits.ts";
import { OVERLOAD } from "../../../keyed/limits.ts";
import type { CommitGate } from "../gate.ts";
import { THROTTLED_BACKLOG_COMMITS_MIN } from "../limits.ts";
import { CommitQueue } from "./commit_queue.ts";
import { AskOverload } from "./overload.ts";

/** A message whose handler is about to be called. */
export interface HandlerCall {
  readonly gate: CommitGate;
  readonly entityId: string;
  /** Identifies the handler among those of all kinds. */
  readonly handler: string;
  /** Handles the message. Returns a promise if its turn is not at the gate yet. */
  readonly handle: () => unknown;
}

/** Delays asks before their handlers run. Each ask waits for the commits of its shard, and then for the CPU. */
export class AskThrottle {
  readonly #clock: Clock;
  readonly #refuse: (ask: PendingAsk) => void;
  readonly #overload: AskOverload = new AskOverload();
  readonly #commitQueues: WeakMap<CommitGate, CommitQueue> = new WeakMap();
  readonly #cpuPermit: Semaphore = new Semaphore(1);
  /** The handlers that have been seen to write. Read-only handlers need not wait for the store. */
  readonly #writingHandlers: Set<string> = new Set();
  /**
   * How long the throttle has delayed each actor since its mailbox was last empty. Only these delays justify shedding
   * its asks.
   */
  readonly #delaysMs: WeakMap<Cell, number> = new WeakMap();
  /** The number of queued asks that may be shed. */
  #waitingAskCount = 0;
  /**
   * The longest timeout of an ask that expired while its turn waited for a commit. An ask with a clearly longer timeout
   * is never shed here: like a tell, it waits only for the CPU.
   */
  #longestExpiredTimeoutMs = 0;
  /** The fastest commit of any shard, which approximates the round-trip time to the store. */
  #fastestCommitMs = Infinity;
  #timedOutAt = 0;
  #delayedAt = 0;
  #yieldedAt = 0;

  constructor(clock: Clock, refuse: (ask: PendingAsk) => void) {
    this.#clock = clock;
    this.#refuse = refuse;
  }

  /** Whether an ask has recently timed out, or was delayed by the throttle. */
  get isNeeded(): boolean {
    return this.#clock.now() - Math.max(this.#timedOutAt, this.#delayedAt) <= 2 * this.#longestExpiredTimeoutMs;
  }

  /** Records that an ask timed out while its turn was waiting to be committed. */
  timedOut(timeoutMs: number): void {
    this.#longestExpiredTimeoutMs = Math.max(this.#longestExpiredTimeoutMs, timeoutMs);
    if (timeoutMs >= OVERLOAD.nearly * this.#longestExpiredTimeoutMs) this.#timedOutAt = this.#clock.now();
  }

  /** Queues a message and then handles it, unless its ask has been abandoned or shed by then. */
  async run(ask: PendingAsk | undefined, call: HandlerCall): Promise<unknown> {
    if (ask?.isDone) return undefined;
    const mayRefuse = ask !== undefined && ask.timeoutMs * OVERLOAD.nearly <= this.#longestExpiredTimeoutMs;
    if (mayRefuse) return this.#runOrRefuse(ask, call);
    await this.#acquireCpu();
    try {
      return call.handle();
    } finally {
      this.#cpuPermit.release();
    }
  }

  async #runOrRefuse(ask: PendingAsk, call: HandlerCall): Promise<unknown> {
    const earlierDelayMs = this.#delaysMs.get(ask.to) ?? 0;
    let delayedSince = this.#clock.now() - earlierDelayMs;
    if (this.#waitingAskCount++ === 0 && earlierDelayMs === 0) this.#overload.foundEmpty(ask);
    const queue = this.#writingHandlers.has(call.handler) ? this.#queueOf(call.gate) : undefined;
    const isAtFront = await queue?.enter(ask, this.#commitBudgetMs(ask, call.gate));
    delayedSince = Math.max(delayedSince, queue?.waitedForOthersUntil(ask.to) ?? delayedSince);
    await this.#acquireCpu();
    this.#waitingAskCount--;
    try {
      if (this.#clock.now() - delayedSince > OVERLOAD.allowedWait * ask.timeoutMs) {
        this.#refuseIfOverloaded(ask, call.gate);
      }
      return ask.isDone ? undefined : this.#handle(ask, call, queue);
    } finally {
      this.#delaysMs.set(ask.to, ask.to.queued > 0 ? this.#clock.now() - delayedSince : 0);
      this.#cpuPermit.release();
      if (isAtFront) queue!.leave();
    }
  }

  /** The time that the commit of an ask's turn may take. */
  #commitBudgetMs(ask: PendingAsk, { commitSpeed }: CommitGate): number {
    this.#fastestCommitMs = Math.min(this.#fastestCommitMs, commitSpeed.quickestMs);
    // The budget grows over time, or a store that is slow regardless of batch size would stay throttled forever.
    const timeoutFraction = OVERLOAD.storing +
      OVERLOAD.storingGrowth * (this.#clock.now() - this.#timedOutAt) / this.#longestExpiredTimeoutMs;
    return Math.max(
      timeoutFraction * ask.timeoutMs,
      Math.min(THROTTLED_BACKLOG_COMMITS_MIN * this.#fastestCommitMs, ask.timeoutMs),
    );
  }

  #queueOf(gate: CommitGate): CommitQueue {
    let queue = this.#commitQueues.get(gate);
    if (queue === undefined) this.#commitQueues.set(gate, queue = new CommitQueue(gate, this.#clock));
    return queue;
  }

  /**
   * Acquires the CPU permit. Also yields to the event loop, because the scheduler does not cover handlers that run
   * after a wait.
   */
  async #acquireCpu(): Promise<void> {
    await this.#cpuPermit.acquire();
    if (this.#clock.now() - this.#yieldedAt < YIELD_AFTER_MS) return;
    await this.#clock.yield();
    this.#yieldedAt = this.#clock.now();
  }

  /** Refuses an ask that these queues have delayed, if they are overloaded. */
  #refuseIfOverloaded(ask: PendingAsk, gate: CommitGate): void {
    this.#delayedAt = this.#clock.now();
    if (gate.commitSpeed.sustainedMs > OVERLOAD.blamedWait * this.#longestExpiredTimeoutMs) this.#overload.confirm(ask);
    if (this.#overload.isOverdue(ask)) this.#refuse(ask);
    else this.#overload.serve(ask);
  }

  /** Calls the handler, and records whether it writes. */
  #handle(ask: PendingAsk, { gate, entityId, handler, handle }: HandlerCall, queue: CommitQueue | undefined): unknown {
    const { waiting } = gate;
    const result = handle();
    if (gate.waiting > waiting) this.#writingHandlers.add(handler);
    if (!(result instanceof Promise)) return result;
    const handled = Promise.allSettled([result]).then(() =>
      gate.hasTurnsOf(entityId) && this.#writingHandlers.add(handler)
    );
    queue?.expect(ask, handled);
    return result;
  }
}
