/**
 * Loads rows from the store after each cache miss of a handler, with read-ahead and per-turn limits.
 * @module
 */

import { PAGE_ROWS } from "../../keyed/limits.ts";
import { LOADS_BEFORE_WARNING } from "../limits.ts";
import { PAGE_LENGTH } from "../../store/limits.ts";
import { AFTER_ALL_KEYS, SUCCESSOR_SUFFIX } from "../../store/row_keys.ts";
import type { CollectionRow, Span } from "../../store/rows.ts";
import type { ShardStore } from "../../store/store.ts";
import type { RowCache } from "./row_cache.ts";
import {
  READ_AHEAD_LENGTH_MAX,
  READ_AHEAD_ROWS,
  REREAD_ROWS_MAX,
  RERUNS_WITHOUT_PROGRESS_MAX,
  ROW_LOADS_PER_TURN_MAX,
  SMALL_LOAD_LENGTH,
  TURN_ROWS_LENGTH_MAX,
} from "./limits.ts";
import type { RowBudget } from "./row_budget.ts";
import { type CacheMiss, type InvocationRows, tooManyReadsError } from "./invocation_rows.ts";

/** Where the rows of an actor come from. */
export interface RowSource {
  readonly store: ShardStore;
  readonly rowBudget: RowBudget;
}

/** Loads the rows for the cache misses of one turn. The caller must call `end` to release its permits. */
export class RowLoader {
  /** How many invocations of the handler have ended in a cache miss. */
  loads = 0;
  readonly #source: RowSource;
  readonly #entityId: string;
  readonly #waitForCapacity: (() => Promise<void> | undefined) | undefined;
  /** The number of semaphore permits held: 0, 1 (from `loadPermits`) or 2 (also from `largeLoadPermits`). */
  #permits = 0;
  /** The characters loaded so far and their limit. Both include rows that the handler does not read. */
  #length = 0;
  #lengthMax = 2 * TURN_ROWS_LENGTH_MAX;
  /** Read-ahead stops once the total of loaded characters exceeds this value. */
  #readAheadLengthMax = 0;
  #rereadRows = 0;
  #stalledRuns = 0;
  #lastMiss: CacheMiss | undefined;
  readonly #lastMissByCollection: Map<string, CacheMiss> = new Map();

  /** `waitForCapacity` applies backpressure: before each page, the loader awaits its result until that is undefined. */
  constructor(source: RowSource, entityId: string, waitForCapacity?: () => Promise<void> | undefined) {
    this.#source = source;
    this.#entityId = entityId;
    this.#waitForCapacity = waitForCapacity;
  }

  /** The total size of the rows loaded so far, in characters. */
  get length(): number {
    return this.#length;
  }

  /** Whether the turn has loaded more than it may. */
  get isExhausted(): boolean {
    return this.#length > this.#lengthMax;
  }

  /** Counts a handler invocation that missed the cache. Returns an error if the turn has exceeded a load limit. */
  checkLimits({ miss, rows, length }: InvocationRows, messageType: string): RangeError | undefined {
    const { name, reads } = miss!;
    if (this.isExhausted) return tooManyReadsError(name);
    this.#lengthMax = Math.min(this.#length - length, TURN_ROWS_LENGTH_MAX) + TURN_ROWS_LENGTH_MAX;
    // After a load, the rerun should get past the read that missed. If it does not, it is reading different keys.
    const hasStalled = reads <= (this.#lastMiss?.reads ?? 0);
    if (hasStalled && ++this.#stalledRuns >= RERUNS_WITHOUT_PROGRESS_MAX) {
      return new RangeError(
        `Cannot handle "${messageType}": each run of its handler needs other keys of "${name}", as when it takes ` +
          "them from Math.random() or Date.now(). Declare the handler async and await read() or count(): " +
          "it then runs once",
      );
    }
    this.#lastMiss = miss;
    if (++this.loads <= ROW_LOADS_PER_TURN_MAX && (this.#rereadRows += rows) <= REREAD_ROWS_MAX) {
      const mayReadAhead = this.loads > LOADS_BEFORE_WARNING && !this.#source.store.forgets;
      this.#readAheadLengthMax = mayReadAhead ? Math.min(length + READ_AHEAD_LENGTH_MAX, this.#lengthMax / 2) : 0;
      return undefined;
    }
    return new RangeError(
      `Cannot handle "${messageType}": its handler has run ${this.loads} times, and still needs rows of "${name}". ` +
        "Read them together with getMany() or range(), or use several messages",
    );
  }

  /** Loads the rows for a cache miss into `rowCache`. Stops early at the turn's load limit. */
  async load(miss: CacheMiss, rowCache: RowCache): Promise<void> {
    const { name, span } = miss;
    const keys = [...new Set(miss.keys)].sort();
    const last = this.#lastMissByCollection.get(name);
    this.#lastMissByCollection.set(name, miss);
    // For a handler that scans a collection, read ahead twice as many rows as it has used since the last load.
    const readAheadRows = this.#readAheadLengthMax > this.#length ? 2 * Math.max(0, miss.rows - (last?.rows ?? 0)) : 0;
    if (span !== undefined) {
      return await this.loadSpan(
        name,
        rowCache,
        span,
        Math.max(readAheadRows, this.#source.store.forgets ? 0 : READ_AHEAD_ROWS),
      );
    }
    if (keys.length !== 1) return await this.loadKeys(name, rowCache, keys);
    // Use a range read: if the key is absent, this also caches the gap after it, so the next append needs no load.
    const key = keys[0]!;
    const isReverse = readAheadRows > 0 && key < (last?.keys?.[0] ?? "");
    const bounds = isReverse ? { low: "", high: key + SUCCESSOR_SUFFIX } : { low: key, high: AFTER_ALL_KEYS };
    await this.loadSpan(name, rowCache, { ...bounds, isReverse, limit: 1 }, readAheadRows);
  }

  /** Releases the loader's semaphore permits. */
  end(): void {
    const { loadPermits, largeLoadPermits } = this.#source.rowBudget;
    if (this.#permits > 0) loadPermits.release();
    if (this.#permits > 1) largeLoadPermits.release();
    this.#permits = 0;
  }

  /** Loads the rows for `keys`, which must be sorted. */
  async loadKeys(name: string, rowCache: RowCache, keys: readonly string[]): Promise<void> {
    for (let at = 0; at < keys.length && this.#length <= this.#lengthMax;) {
      const pageKeys = keys.slice(at, at + PAGE_ROWS);
      const { rows, isCut } = await this.#readPage((max) =>
        this.#source.store.rowsAt(this.#entityId, name, pageKeys, max)
      );
      const before = rowCache.length;
      let next = 0;
      for (const key of pageKeys) {
        if (isCut && next === rows.length) break;
        rowCache.fill(key, rows[next]?.key === key ? rows[next++]! : null);
        at++;
      }
      this.#length += rowCache.length - before;
    }
  }

  /** Loads a span, and up to `readAheadRows` rows beyond its limit. */
  async loadSpan(
    name: string,
    rowCache: RowCache,
    { low, high, isReverse, limit }: Span,
    readAheadRows: number,
  ): Promise<void> {
    for (let needed = limit; needed + readAheadRows > 0 && low < high;) {
      const span = { low, high, isReverse, limit: Math.min(needed + readAheadRows, PAGE_ROWS) };
      const { rows, isCut } = await this.#readPage((max) => this.#source.store.rowsIn(this.#entityId, name, span, max));
      const before = rowCache.length;
      for (const row of rows) if (rowCache.fill(row.key, row)) needed--;
      if (rows.length < span.limit && !isCut) low = high;
      else if (isReverse) high = rows.at(-1)!.key;
      else low = rows.at(-1)!.key + SUCCESSOR_SUFFIX;
      if (low === high) rowCache.cover(span.low, span.high);
      else rowCache.cover(isReverse ? high : span.low, isReverse ? span.high : low);
      this.#length += rowCache.length - before;
      if (this.#length > (needed > 0 ? this.#lengthMax : this.#readAheadLengthMax)) return;
    }
  }

  /**
   * Reads a page, and returns whether the length limit truncated it. A turn that has already loaded much reads longer
   * pages, and needs a second permit, which only a few turns can hold at once.
   */
  async #readPage(
    read: (lengthMax: number) => Promise<readonly CollectionRow[]>,
  ): Promise<{ readonly rows: readonly CollectionRow[]; readonly isCut: boolean }> {
    const { loadPermits, largeLoadPermits } = this.#source.rowBudget;
    const isLarge = this.#length >= SMALL_LOAD_LENGTH;
    for (;;) {
      for (; this.#permits < (isLarge ? 2 : 1); this.#permits++) {
        const queued = (this.#permits === 0 ? loadPermits : largeLoadPermits).acquire();
        if (queued !== undefined) await queued;
      }
      const waitForCapacity = this.#waitForCapacity?.();
      if (waitForCapacity === undefined) break;
      this.end();
      await waitForCapacity;
    }
    const lengthMax = isLarge ? PAGE_LENGTH : SMALL_LOAD_LENGTH;
    const rows = (await read(lengthMax)).map(({ key, version, text }): Required<CollectionRow> => (
      { key: copyString(key), version, text: copyString(text) }
    ));
    return { rows, isCut: rows.reduce((length, { text }) => length + text.length, 0) >= lengthMax };
  }
}

/** Copies a string. Rows are slices of one long store response, which a cached slice would keep in memory. */
function copyString(text: string): string {
  return `${text} `.slice(0, -1);
}
