/**
 * Failures and dead letters by their cause, so that a frequent one does not push a rare one out of sight.
 * @module
 */

import { CAUSES_MAX } from "./limits.ts";
import type { CauseState } from "./state.ts";

/** Counts by cause. Beyond the limit, the cause that has not occurred for the longest time is forgotten. */
export class Causes<T extends { readonly at: number }> {
  /** Ordered by latest occurrence, oldest first. */
  readonly #causes: Map<string, CauseState<T>> = new Map();

  /** Counts one occurrence. */
  add(cause: string, latest: T): void {
    const { count = 0, firstAt = latest.at } = this.#causes.get(cause) ?? {};
    this.#causes.delete(cause);
    this.#causes.set(cause, { cause, count: count + 1, firstAt, latest });
    if (this.#causes.size > CAUSES_MAX) this.#causes.delete(this.#causes.keys().next().value!);
  }

  /** The newest cause first. A repeated cause keeps its position, so that rows stay still while they are read. */
  list(): CauseState<T>[] {
    return [...this.#causes.values()].sort((a, b) => b.firstAt - a.firstAt || (a.cause < b.cause ? -1 : 1));
  }
}
