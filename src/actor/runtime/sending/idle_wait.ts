/**
 * Shows the deadlock detector that a handler is stuck in `whenIdle`.
 * @module
 */

import type { Clock } from "../../../base/clock.ts";
import type { Cell } from "../life/cell.ts";
import { noteWait } from "./deadlocks.ts";
import type { Wait } from "./waits.ts";

/** A shorter wait is not noted: a short timeout, or a wait in the background, must not cost a mailbox its bound. */
const STUCK_AFTER_MS = 1_000;

/**
 * An actor's call of `whenIdle`. If the calling handler is still running after {@linkcode STUCK_AFTER_MS}, the call
 * counts as an ask to the busy actor, whose tells then get into the waiter's full mailbox.
 */
export class IdleWait {
  readonly #waiter: Cell;
  readonly #clock: Clock;
  readonly #turn: number;
  readonly #stuckAt: number;
  #noted: (Wait & { isDone: boolean }) | undefined;

  constructor(waiter: Cell, clock: Clock) {
    this.#waiter = waiter;
    this.#clock = clock;
    this.#turn = waiter.mailboxIfAny?.taken ?? 0;
    this.#stuckAt = clock.now() + STUCK_AFTER_MS;
  }

  /** Adds the wait for `busy` to the wait-for graph if the handler is stuck, in place of a wait for another actor. */
  noteIfStuck(busy: Cell): void {
    const waiter = this.#waiter;
    const isStuck = waiter.isBusy && waiter.mailboxIfAny?.taken === this.#turn && this.#clock.now() >= this.#stuckAt;
    if (!isStuck || busy === waiter || busy === this.#noted?.to) return;
    this.end();
    this.#noted = { to: busy, isDone: false, isForRoom: false };
    noteWait(waiter, this.#noted);
  }

  /** Removes the wait from the wait-for graph. */
  end(): void {
    if (this.#noted !== undefined) this.#noted.isDone = true;
  }
}
