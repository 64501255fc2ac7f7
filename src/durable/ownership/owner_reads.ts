/**
 * Shares the reads of the shards' owners among concurrent lookups, so that mistyped ids cannot flood the store.
 * @module
 */

import type { SharedStore } from "../../store/shared_store.ts";
import type { ClaimedShards, OwnerRead, OwnerReader } from "../../sharding/ownership/ownership.ts";

/** Reads the owners of one kind's shards, one read at a time. */
export class OwnerReads implements OwnerReader {
  startedCount = 0;
  readonly #store: SharedStore;
  readonly #kind: string;
  /** The last read, which may have ended, or may still wait for the one before it. */
  #latestRead: OwnerRead | undefined;

  constructor(store: SharedStore, kind: string) {
    this.#store = store;
    this.#kind = kind;
  }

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
