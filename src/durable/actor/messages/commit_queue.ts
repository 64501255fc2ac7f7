/**
 * The queue of asks in front of a shard whose commits are behind.
 * @module
 */

import type { Clock } from "../../../base/clock.ts";
import type { Cell } from "../../../actor/runtime/life/cell.ts";
import type { PendingAsk } from "../../../actor/runtime/sending/ask.ts";
import { waitAtMost } from "../../../base/waiting/delay.ts";
import { Semaphore } from "../../../base/waiting/semaphore.ts";
import { OVERLOAD } from "../../../keyed/limits.ts";
import type { CommitGate } from "../gate.ts";

/**
 * The asks that wait for the commits of one shard. Asks are admitted one at a time, as long as the turns ahead of them
 * can be committed in time.
 */
export class CommitQueue {
  readonly #gate: CommitGate;
  readonly #clock: Clock;
  readonly #frontPermit: Semaphore = new Semaphore(1);
  /** The number of admitted async handlers whose turns have not reached the gate yet. */
  #expectedTurns = 0;
  /** When a wait for capacity last ended, and how many turns per waiting actor were available then. */
  #lastAdmission = { at: -Infinity, turnsEach: 0 };
  /** Wakes the ask at the front of the queue to check the capacity again. */
  #wakeFrontAsk: (() => void) | undefined;

  constructor(gate: CommitGate, clock: Clock) {
    this.#gate = gate;
    this.#clock = clock;
  }

  /**
   * Waits until the turn of an ask could be stored within `commitBudgetMs`, or the ask has failed. Resolves with true
   * if the ask is at the front of the queue, in which case the caller must call `leave`.
   */
  async enter(ask: PendingAsk, commitBudgetMs: number): Promise<boolean> {
    const waiter = this.#frontPermit.enter();
    const failed = new Promise<void>((resolve) => ask.onFailure(resolve));
    if (waiter !== undefined) {
      await Promise.race([waiter.granted, failed]);
      if (this.#frontPermit.leave(waiter)) return false;
    }
    while (!ask.isDone && this.#freeCapacity(commitBudgetMs) < 1) {
      const woken = new Promise<void>((resolve) => this.#wakeFrontAsk = resolve);
      this.#gate.onProgress = this.#wakeFrontAsk;
      await Promise.race([woken, failed]);
      this.#lastAdmission = {
        at: this.#clock.now(),
        turnsEach: this.#freeCapacity(commitBudgetMs) / this.#frontPermit.size,
      };
    }
    return true;
  }

  /**
   * Returns the time until which this actor's ask was delayed by other actors, so that the delay does not count against
   * it. That is the end of the last wait for capacity. Returns undefined if the actor has more than its fair share of
   * messages, or a sender waits for its mailbox.
   */
  waitedForOthersUntil({ queued, isAwaited }: Cell): number | undefined {
    return !isAwaited && queued + 1 <= this.#lastAdmission.turnsEach ? this.#lastAdmission.at : undefined;
  }

  /** Lets the next ask come to the front. */
  leave(): void {
    this.#frontPermit.release();
  }

  /**
   * Reserves capacity for the turn of an async handler that is still running. The reservation expires soon, because the
   * handler may itself await an ask that is in this queue.
   */
  async expect(ask: PendingAsk, handled: Promise<unknown>): Promise<void> {
    this.#expectedTurns++;
    await waitAtMost(this.#clock, OVERLOAD.allowedWait * ask.timeoutMs, handled);
    this.#expectedTurns--;
    this.#wakeFrontAsk?.();
  }

  /** How many more turns could be stored within `commitBudgetMs`. */
  #freeCapacity(commitBudgetMs: number): number {
    const { waiting, commitSpeed, closed } = this.#gate;
    // A closed commit gate needs no limit, because its asks are forwarded to the next owner, or fail.
    if (closed !== undefined) return Infinity;
    // A newly claimed shard may still be overloaded, so it measures its commit speed with a single turn first.
    const turns = commitSpeed.quickestMs === Infinity ? 1 : commitBudgetMs / commitSpeed.msPerTurn(this.#clock.now());
    return Math.max(1, turns) - waiting - this.#expectedTurns;
  }
}
