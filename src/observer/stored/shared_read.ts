/**
 * A read whose cost does not grow with the number of viewers.
 * @module
 */

import type { Clock } from "../../actor/spi.ts";
import { SURVEY_GAP_MS } from "../limits.ts";

/** Gives all callers the same result while it is being read, and for a moment afterwards. */
export class SharedRead<T> {
  readonly #clock: Clock;
  readonly #read: () => Promise<T>;
  #latest: { readonly result: Promise<T>; staleAt: number } | undefined;

  constructor(clock: Clock, read: () => Promise<T>) {
    this.#clock = clock;
    this.#read = read;
  }

  get(): Promise<T> {
    if (this.#latest !== undefined && this.#clock.now() < this.#latest.staleAt) return this.#latest.result;
    const result = this.#read().finally(() => latest.staleAt = this.#clock.now() + SURVEY_GAP_MS);
    const latest: { readonly result: Promise<T>; staleAt: number } = this.#latest = { result, staleAt: Infinity };
    return result;
  }

  /** Something has changed, so the next call reads again. */
  forget(): void {
    this.#latest = undefined;
  }
}
