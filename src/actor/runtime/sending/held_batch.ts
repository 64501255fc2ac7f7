/**
 * Postpones the release of a batch of tells during a restart; see `restart_waits.ts`.
 *
 * A receiver that is not restarting itself may send to an actor that is. A large batch of concurrent tells to that
 * receiver keeps its backpressure until the receiver has taken no message for 100 ms, or until a stopping sender has
 * used half of its `stopTimeout`. The restart waits meanwhile.
 * @module
 */

import { BATCH_RELEASED_AFTER_MS } from "../../../base/limits.ts";
import type { Cell } from "../life/cell.ts";
import { Deadline } from "../../../base/waiting/deadlines.ts";
import type { Waiter } from "./waiter.ts";

/**
 * A batch of tells that keeps its backpressure for as long as its receiver keeps taking messages. It is released when
 * the receiver stalls, or when a stopping sender has used half of its stop timeout, which leaves it time for its hook.
 */
export class HeldBatch {
  readonly #sender: Cell;
  readonly #receiver: Cell;
  readonly #tells: readonly Waiter[];
  /** The latest time for the release, by the system's clock. */
  #releaseAt = Infinity;
  /** The receiver's turn at the previous check. */
  #turn = -1;

  constructor(sender: Cell, receiver: Cell, tells: readonly Waiter[]) {
    this.#sender = sender;
    this.#receiver = receiver;
    this.#tells = tells;
  }

  /** Whether a sender's stop timeout outlasts the delay of a batch. The factor leaves time for a late timer. */
  static isAffordableFor(sender: Cell): boolean {
    return sender.handlerWait.leftMs > 2 * BATCH_RELEASED_AFTER_MS;
  }

  /** Whether all tells have left the queue of senders. */
  get isDone(): boolean {
    return this.#tells.findLast(({ isDone }) => !isDone) === undefined;
  }

  /** Releases the batch if that is due, and otherwise schedules the next check. */
  check(): void {
    const { runtime, mailbox } = this.#receiver;
    const now = runtime.clock.now();
    this.#releaseAt = Math.min(this.#releaseAt, now + this.#sender.handlerWait.leftMs / 2);
    const leftMs = Math.min(BATCH_RELEASED_AFTER_MS - this.#stalledMs, this.#releaseAt - now);
    this.#turn = mailbox.taken;
    if (leftMs > 0) return runtime.deadlines.add(new NextCheck(this, leftMs));
    for (const tell of this.#tells) if (!tell.isDone) mailbox.senderQueue.release(tell);
  }

  /** For how long the receiver has taken no message. Outside of a handler, only the previous check can tell. */
  get #stalledMs(): number {
    const { busyMs, mailbox } = this.#receiver;
    return busyMs ?? (mailbox.taken === this.#turn ? Infinity : 0);
  }
}

/** The next check of a held batch. Unlike a timer of its own, a deadline ends with the system. */
class NextCheck extends Deadline {
  readonly #batch: HeldBatch;

  constructor(batch: HeldBatch, delayMs: number) {
    // The delay is rounded up, because a tiny fraction would not move a virtual clock, and the checks would loop.
    super(Math.ceil(delayMs));
    this.#batch = batch;
  }

  override get isDone(): boolean {
    return this.#batch.isDone;
  }

  override expire(): void {
    this.#batch.check();
  }
}
