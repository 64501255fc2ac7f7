/**
 * The pause after a write to another thread. A busy sender's next messages are batched meanwhile, so the other thread
 * is woken once for many of them.
 * @module
 */

import { systemClock } from "../../src/actor/spi.ts";

/** The length of the pause in microtasks. */
const GATHER_MICROTASKS = 64;

/** The pause also ends after this time, so that a sender that computes between its messages is not held back. */
const GATHER_MS = 1;

/** Reading the clock costs more than a microtask. A sender that computes can do a round of work in each of these. */
const MICROTASKS_PER_CHECK = 3;

/** One pause. The write itself awaits its microtasks, because a promise of the pause would add another. */
export class GatherPause {
  readonly #until: number = systemClock.now() + GATHER_MS;
  #microtasks = 0;

  /** Whether to wait for one more microtask. */
  goesOn(): boolean {
    const passed = this.#microtasks++;
    return passed < GATHER_MICROTASKS && (passed % MICROTASKS_PER_CHECK !== 1 || systemClock.now() < this.#until);
  }
}
