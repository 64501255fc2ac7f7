/**
 * The queue of asks in front of a shard whose commits are behind.
 * @module
 */

import type { Clock } from "../../../clock.ts";
import type { Cell } from "../../../internal/life/cell.ts";
import type { PendingAsk } from "../../../internal/sending/ask.ts";
import { waitAtMost } from "../../../internal/waiting/delay.ts";
import { Semaphore } from "../../../internal/waiting/semaphore.ts";
import { OVERLOAD } from "../../common/limits.ts";
import type { Gate } from "../gate.ts";

/**
 * The asks that wait for the commits of one shard. They pass one by one, while the turns ahead of them can be stored in
 * time.
 */
export class CommitQueue {
  readonly #gate: Gate;
  readonly #clock: Clock;
  readonly #front: Semaphore = new Semaphore(1);
  /** The async handlers that have passed, and whose turns are not at the gate yet. */
  #expected = 0;
  /** When a wait for room last ended, and for how many turns of each waiting actor there was room then. */
  #opening = { at: -Infinity, turnsEach: 0 };
  /** Makes the ask at the front look for room again. */
  #wake: (() => void) | undefined;

  constructor(gate: Gate, clock: Clock) {
    this.#gate = gate;
    this.#clock = clock;
  }

  /**
   * Waits until the turn of an ask could be stored within `storingMs`, or the ask has failed. If it resolves with
   * true, the ask is at the front, and must `leave`.
   */
  async enter(ask: PendingAsk, storingMs: number): Promise<boolean> {
    const waiter = this.#front.enter();
    const failed = new Promise<void>((resolve) => ask.onFailure(resolve));
    if (waiter !== undefined) {
      await Promise.race([waiter.granted, failed]);
      if (this.#front.leave(waiter)) return false;
    }
    while (!ask.isDone && this.#room(storingMs) < 1) {
      const woken = new Promise<void>((resolve) => this.#wake = resolve);
      this.#gate.onProgress = this.#wake;
      await Promise.race([woken, failed]);
      this.#opening = { at: this.#clock.now(), turnsEach: this.#room(storingMs) / this.#front.size };
    }
    return true;
  }

  /** An actor that wants no more than its share of the room has only waited for others. Returns when that ended. */
  waitedForOthersUntil({ queued, isAwaited }: Cell): number | undefined {
    return !isAwaited && queued + 1 <= this.#opening.turnsEach ? this.#opening.at : undefined;
  }

  /** Lets the next ask come to the front. */
  leave(): void {
    this.#front.release();
  }

  /** Keeps room for the turn of an async handler, but not for long: the handler may wait for an ask in this queue. */
  async expect(ask: PendingAsk, handled: Promise<unknown>): Promise<void> {
    this.#expected++;
    await waitAtMost(this.#clock, OVERLOAD.allowedWait * ask.timeoutMs, handled);
    this.#expected--;
    this.#wake?.();
  }

  /** How many more turns could be stored within `storingMs`. */
  #room(storingMs: number): number {
    const { waiting, pace, closed } = this.#gate;
    // The asks of a closed gate go on to the next owner, or fail.
    if (closed !== undefined) return Infinity;
    // A shard that was just taken, perhaps after the overload had cost it, finds its pace with one turn.
    const turns = pace.quickestMs === Infinity ? 1 : storingMs / pace.msPerTurn(this.#clock.now());
    return Math.max(1, turns) - waiting - this.#expected;
  }
}
