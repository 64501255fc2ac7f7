/**
 * Shares the reads of the shards' owners among concurrent lookups, so that mistyped ids cannot flood the store.
 * @module
 */

import type { SharedStore } from "../../store/shared_store.ts";

/** The shards that have ever been claimed, each with its present owner. */
export type ClaimedShards = ReadonlyMap<number, string | undefined>;

/** One read of the store. The reads of a kind are numbered in the order in which they begin. */
export interface OwnerRead {
  readonly number: number;
  readonly claimed: Promise<ClaimedShards>;
}

/** Reads the owners of one kind's shards, one read at a time. */
export class OwnerReads {
  /**
   * How many reads have started. A read whose number is higher than this count starts later, so its result is not
   * stale.
   */
  startedCount = 0;
  readonly #store: SharedStore;
  readonly #kind: string;
  /** The last read, which may have ended, or may still wait for the one before it. */
  #latestRead: OwnerRead | undefined;

  constructor(store: SharedStore, kind: string) {
    this.#store = store;
    this.#kind = kind;
  }

  /**
   * Returns a read whose number is higher than `number`, and schedules one if necessary. An earlier read could miss a
   * claim that the caller already knows of.
   */
  after(number: number): OwnerRead {
    if (this.#latestRead === undefined || this.#latestRead.number <= number) {
      const claimed = Promise.allSettled([this.#latestRead?.claimed]).then(() => this.#read());
      this.#latestRead = { number: this.startedCount + 1, claimed };
    }
    return this.#latestRead;
  }

  async #read(): Promise<ClaimedShards> {
    this.startedCount++;
    const rows = await this.#store.owned([this.#kind]);
    return new Map(rows.map(({ index, owner }) => [index, owner]));
  }
}
