/**
 * Removes expired data from a store that is not shared. A shared store is purged as a whole, by
 * `leases/housekeeper.ts`.
 * @module
 */

import { HOUSEKEEPING_MS } from "../../keyed/limits.ts";
import type { ShardStore } from "../../store/store.ts";

/** Purges a store periodically. Commits trigger the purge, because a timer would keep an idle process alive. */
export class ExpiryPurge {
  readonly #store: Pick<ShardStore, "tidy">;
  readonly #now: () => number;
  readonly #onFailure: (error: unknown) => void;
  #purgedAt = -Infinity;

  /** `now` returns the store's Unix time in milliseconds, and `failed` gets the error of a purge. */
  constructor(store: Pick<ShardStore, "tidy">, now: () => number, failed: (error: unknown) => void) {
    this.#store = store;
    this.#now = now;
    this.#onFailure = failed;
  }

  /** Starts a purge, unless the last one started less than `HOUSEKEEPING_MS` ago. */
  runIfDue(): void {
    const now = this.#now();
    if (now - this.#purgedAt < HOUSEKEEPING_MS) return;
    this.#purgedAt = now;
    this.#store.tidy(now).catch(this.#onFailure);
  }
}
