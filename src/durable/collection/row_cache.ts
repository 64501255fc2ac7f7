/**
 * The cache of one collection.
 * @module
 */

import { lowerBound, SortedSet } from "../../base/data/sorted_set.ts";
import { AFTER_ALL_KEYS, SUCCESSOR_SUFFIX } from "../../store/row_keys.ts";
import { type CollectionRow, ROW_OVERHEAD, type Span } from "../../store/rows.ts";

/**
 * A cached row. If the kind never changes rows in place (`hasPlainData`), a row that this actor has written also keeps
 * its `value`, so reading it needs no decoding or migration.
 */
export interface CachedRow extends CollectionRow {
  readonly value?: unknown;
}

/** The result of a cache lookup: the row, `null` if it is known not to exist, or `undefined` on a miss. */
export type CacheLookup = CachedRow | null | undefined;

/**
 * The cache of one collection: rows, keys known to be absent, and fully cached key ranges. The cache includes
 * uncommitted writes, so it is never older than the store and takes precedence over it.
 */
export class RowCache {
  /** The number of rows in the collection. Undefined after a write to an uncached key, which may be new or not. */
  size: number | undefined;
  /** The size of the cache in characters, including the overhead of each entry. */
  length = 0;
  readonly #rows: Map<string, CachedRow | null> = new Map();
  /** The keys that have a row. Many collections are only read by key, so the first range creates this. */
  #keys: SortedSet | undefined;
  /** The sorted boundaries of the fully cached key ranges: starts at even indexes, ends at odd ones. */
  readonly #cachedRangeBounds: string[];

  /** Creates an empty cache for a collection of `size` rows. An empty collection counts as fully cached. */
  constructor(size: number | undefined) {
    this.size = size;
    this.#cachedRangeBounds = size === 0 ? ["", AFTER_ALL_KEYS] : [];
  }

  get(key: string): CacheLookup {
    const row = this.#rows.get(key);
    return row === undefined && this.#isCovered(key) ? null : row;
  }

  /** Overwrites the cache entry for a key. */
  put(key: string, row: CacheLookup): void {
    const old = this.#rows.get(key);
    const entry = row === null && this.#isCovered(key) ? undefined : row;
    this.length += lengthOf(key, entry) - lengthOf(key, old);
    if (entry === undefined) this.#rows.delete(key);
    else this.#rows.set(key, entry);
    if (entry && !old) this.#keys?.add(key);
    else if (old && !entry) this.#keys?.delete(key);
  }

  /** Caches a row read from the store, unless the key is already cached. Returns whether the key has a row. */
  fill(key: string, stored: CollectionRow | null): boolean {
    const cached = this.get(key);
    if (cached === undefined) this.put(key, stored);
    return (cached === undefined ? stored : cached) !== null;
  }

  /** Marks the key range from `low` (inclusive) to `high` (exclusive) as fully cached. */
  cover(low: string, high: string): void {
    const from = lowerBound(this.#cachedRangeBounds, low);
    const to = lowerBound(this.#cachedRangeBounds, high + SUCCESSOR_SUFFIX);
    // Merge overlapping ranges: omit a boundary that lies inside an already cached range.
    const added = [...from % 2 === 0 ? [low] : [], ...to % 2 === 0 ? [high] : []];
    for (const edge of added) this.length += edge.length + ROW_OVERHEAD / 2;
    this.#cachedRangeBounds.splice(from, to - from, ...added);
  }

  /** Returns the keys of a span up to the first gap in the cache, and the `rest` of the span that must be loaded. */
  range({ low, high, isReverse, limit }: Span): { readonly keys: string[]; readonly rest: Span | undefined } {
    const index = lowerBound(this.#cachedRangeBounds, isReverse ? high : low + SUCCESSOR_SUFFIX);
    const beginsInGap = index % 2 === 0;
    const start = isReverse ? high : low;
    // The key at which the cached part of the span ends.
    const edge = beginsInGap ? start : this.#cachedRangeBounds[isReverse ? index - 1 : index]!;
    const isFullyCached = isReverse ? edge <= low : edge >= high;
    const [from, to] = isFullyCached ? [low, high] : isReverse ? [edge, high] : [low, edge];
    const keys = (this.#keys ??= this.#sortedKeys()).range(from, to, isReverse, limit);
    if (isFullyCached || keys.length === limit) return { keys, rest: undefined };
    const bounds = isReverse ? { low, high: edge } : { low: edge, high };
    return { keys, rest: { ...bounds, isReverse, limit: limit - keys.length } };
  }

  #sortedKeys(): SortedSet {
    const keys = new SortedSet();
    for (const [key, row] of this.#rows) if (row !== null) keys.add(key);
    return keys;
  }

  #isCovered(key: string): boolean {
    const at = lowerBound(this.#cachedRangeBounds, key);
    return (this.#cachedRangeBounds[at] === key ? at + 1 : at) % 2 === 1;
  }
}

function lengthOf(key: string, row: CacheLookup): number {
  if (row === undefined) return 0;
  // A row's value takes about as much memory as its text.
  const copies = row?.value === undefined ? 1 : 2;
  return ROW_OVERHEAD + key.length + copies * (row?.text.length ?? 0);
}
