/**
 * Limits the share of time spent on recomputing an expensive value.
 * @module
 */

import type { Clock } from "../actor/spi.ts";
import { PAUSE_FACTOR } from "./limits.ts";

/** Caches a value in proportion to the time it took to compute, so cheap values are effectively always fresh. */
export class Paced<T> {
  readonly #clock: Clock;
  readonly #make: () => T;
  #kept: { readonly value: T; readonly until: number } | undefined;

  /** `make` is first called when the value is read. */
  constructor(clock: Clock, make: () => T) {
    this.#clock = clock;
    this.#make = make;
  }

  /** The value. */
  get value(): T {
    const startedAt = this.#clock.now();
    if (this.#kept !== undefined && startedAt < this.#kept.until) return this.#kept.value;
    const value = this.#make();
    const endedAt = this.#clock.now();
    this.#kept = { value, until: endedAt + PAUSE_FACTOR * (endedAt - startedAt) };
    return value;
  }
}
