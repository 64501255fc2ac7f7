/**
 * Waits that can be cut short.
 * @module
 */

import type { Clock } from "../clock.ts";
import { onAbort } from "./abort_listeners.ts";

/** Waits on a clock, unless it is ended earlier. */
export class Delay {
  /** Resolves when the time has passed or the delay was ended. */
  readonly over: Promise<void>;
  /** Ends the delay early. */
  readonly end: () => void;

  /** Starts a delay of `ms` milliseconds. */
  constructor(clock: Clock, ms: number) {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = ms === Infinity ? undefined : clock.schedule(ms, resolve);
    this.over = promise;
    this.end = () => (timer?.cancel(), resolve());
  }
}

/** The pauses of an object's loops, which it can end early: to retry at once, or because it closes. */
export class Sleeper {
  readonly #delays: Set<Delay> = new Set();

  /** Resolves after `ms` milliseconds, or at the next `wake`. */
  sleep(clock: Clock, ms: number): Promise<void> {
    const delay = new Delay(clock, ms);
    this.#delays.add(delay);
    delay.over.then(() => this.#delays.delete(delay));
    return delay.over;
  }

  /** Ends the current sleeps. */
  wake(): void {
    for (const delay of this.#delays) delay.end();
  }
}

/** Resolves after `ms` milliseconds, or as soon as `signal` aborts. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  const delay = new Delay(clock, ms);
  if (signal) delay.over.then(onAbort(signal, delay.end));
  return delay.over;
}

/** Waits until a promise has settled or `signal` aborts, but for `ms` ms at most. */
export async function waitAtMost(
  clock: Clock,
  ms: number,
  promise: Promise<unknown>,
  signal?: AbortSignal,
): Promise<void> {
  const delay = new Delay(clock, ms);
  if (signal) delay.over.then(onAbort(signal, delay.end));
  promise.then(delay.end, delay.end);
  await delay.over;
}
