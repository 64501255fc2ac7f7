/**
 * A process in virtual time that a test can kill at any commit.
 * @module
 */

import type { Clock, ClockTimer } from "../base/clock.ts";
import type { Batch } from "../store/batch.ts";
import type { Store } from "../store/store.ts";
import { drivingClocks } from "../base/waiting/virtual_time.ts";
import { interceptedStore } from "./intercepted_store.ts";

/** On which side of a commit a kill point is. */
export type Side = "before" | "after";

/** The clock and the store of one process. Once it is killed, its timers, yields and commits never complete. */
export class KillableProcess implements Clock {
  readonly tickMs = 0;
  /** The store as this process reaches it, with a kill point before and after each commit. */
  readonly store: Store;
  readonly #clock: Clock;
  readonly #diesHere: (side: Side, batch: Batch) => boolean;
  /** When each timer is due. */
  readonly #timers: Map<ClockTimer, number> = new Map();
  #isDead = false;

  /** `diesHere` is asked at each kill point. */
  constructor(clock: Clock, store: Store, diesHere: (side: Side, batch: Batch) => boolean) {
    this.#clock = clock;
    this.#diesHere = diesHere;
    drivingClocks.set(this, clock);
    this.store = interceptedStore(store, {
      commit: async (commit, batch) => {
        await this.#passKillPoint("before", batch);
        const result = await commit();
        await this.#passKillPoint("after", batch);
        return result;
      },
    });
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  /** When its next timer is due; `Infinity` if it has none. */
  get nextTimerAt(): number {
    return this.#timers.values().reduce((first, dueAt) => Math.min(first, dueAt), Infinity);
  }

  now(): number {
    return this.#clock.now();
  }

  schedule(delayMs: number, callback: () => void): ClockTimer {
    const timer = this.#clock.schedule(delayMs, () => {
      this.#timers.delete(timer);
      callback();
    });
    if (this.#isDead) timer.cancel();
    else this.#timers.set(timer, this.now() + (delayMs > 0 ? Number(delayMs) : 0));
    return {
      cancel: () => {
        this.#timers.delete(timer);
        timer.cancel();
      },
    };
  }

  async yield(): Promise<void> {
    await this.#clock.yield();
    if (this.#isDead) await new Promise(() => {});
  }

  /** Ends the process without any clean-up. */
  kill(): void {
    this.#isDead = true;
    for (const timer of this.#timers.keys()) timer.cancel();
    this.#timers.clear();
  }

  #passKillPoint(side: Side, batch: Batch): Promise<void> {
    if (!this.#isDead && this.#diesHere(side, batch)) this.kill();
    return this.yield();
  }
}
