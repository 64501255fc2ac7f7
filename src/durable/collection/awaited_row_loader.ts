/**
 * Loads rows from the store when the reads of an async handler miss the cache.
 * @module
 */

import { sizeIn } from "../../store/rows.ts";
import { RowCache } from "./row_cache.ts";
import { RowLoader, type RowSource } from "./row_loader.ts";
import type { RowCaches } from "./row_caches.ts";
import { type CacheMiss, type InvocationRows, tooManyReadsError } from "./invocation_rows.ts";

/**
 * Loads the uncached rows that one async turn reads. The caller must call `end`. The handler may wait indefinitely
 * between reads, so semaphore permits are held only during a load. The loaded size is charged to the budget instead.
 */
export class AwaitedRowLoader {
  readonly #source: RowSource;
  readonly #entityId: string;
  readonly #loader: RowLoader;
  /** The number of loaded characters that are currently charged to the `RowBudget`. */
  #chargedLength = 0;
  #hasTurnEnded = false;

  constructor(source: RowSource, entityId: string) {
    this.#source = source;
    this.#entityId = entityId;
    this.#loader = new RowLoader(source, entityId, () => this.#waitForBudget());
  }

  /** Loads the missing rows into the caches. Returns an error if the turn has exceeded its load limit. */
  async load(misses: readonly CacheMiss[], run: InvocationRows, cache: RowCaches): Promise<RangeError | undefined> {
    try {
      for (const [name, missesOfName] of Map.groupBy(misses, ({ name }) => name)) {
        if (this.#loader.isExhausted) return tooManyReadsError(name);
        await this.#loadCollection(missesOfName, run, cache.get(name));
      }
      return undefined;
    } finally {
      this.#loader.end();
      this.#chargeBudget();
    }
  }

  /** Releases the turn's share of the memory budget. A load in flight stops before its next page. */
  end(): void {
    this.#hasTurnEnded = true;
    this.#source.rowBudget.release(this, this.#chargedLength);
  }

  async #loadCollection(misses: readonly CacheMiss[], run: InvocationRows, rowCache: RowCache): Promise<void> {
    const first = misses[0]!;
    const keys = misses.flatMap(({ asked, keys = [] }) => asked === "size" ? [] : keys);
    await this.#loader.load({ name: first.name, asked: keys, keys, reads: 0, rows: 0 }, rowCache);
    for (const miss of misses) if (miss.span !== undefined) await this.#loader.load(miss, rowCache);
    const sizeMiss = misses.find(({ asked }) => asked === "size");
    if (sizeMiss === undefined) return;
    if (sizeMiss.needsSize) rowCache.size = sizeIn(await this.#source.store.collections(this.#entityId), sizeMiss.name);
    // The cache holds the turn's own writes to these keys, so load their stored rows into a temporary cache.
    const stored = new RowCache(undefined);
    await this.#loader.load(sizeMiss, stored);
    run.correctSize(sizeMiss.name, stored);
  }

  #waitForBudget(): Promise<void> | undefined {
    if (this.#hasTurnEnded) throw new Error("The turn has ended before this load");
    this.#chargeBudget();
    return this.#source.rowBudget.waitForCapacity(this);
  }

  #chargeBudget(): void {
    if (this.#hasTurnEnded) return;
    this.#source.rowBudget.hold(this.#loader.length - this.#chargedLength);
    this.#chargedLength = this.#loader.length;
  }
}
