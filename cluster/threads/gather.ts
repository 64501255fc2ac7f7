/**
 * The pause after a write to another thread. A busy sender's next messages are batched meanwhile, so the other thread
 * is woken once for many of them.
 * @module
 */

import { systemClock } from "../../src/spi.ts";

/** The length of the pause in microtasks. */
const GATHER_MICROTASKS = 64;

/** The pause also ends after this time, so that a sender that computes between its messages is not held back. */
const GATHER_MS = 1;

/** Waits for the next batch to fill. The clock is read at doubling intervals, since it costs more than a microtask. */
export async function gather(): Promise<void> {
  const until = systemClock.now() + GATHER_MS;
  for (let step = 1; step < GATHER_MICROTASKS && systemClock.now() < until; step *= 2) {
    for (let n = 0; n < step; n++) await undefined;
  }
}
