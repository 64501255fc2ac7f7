/**
 * The cache of one collection.
 * @module
 */

import { lowerBound, SortedSet } from "../../internal/data/sorted_set.ts";
import { END, NEXT } from "../store/row_keys.ts";
import { type CollectionRow, ROW_OVERHEAD, type Span } from "../store/rows.ts";

/** A row; `null` if there is none; `undefined` if only the store knows. */
export type KnownRow = CollectionRow | null | undefined;

/**
 * What an actor knows of one collection: rows, keys without a row, and ranges of which it has every row. That includes
 * the writes of turns that are still being stored, so it is never older than the store, and wins over it.
 */
export class KnownRows {
  /** The number of rows in the collection; undefined after a write to a key of which nothing was known. */
  size: number | undefined;
  /** The characters in memory, with the overhead of each entry. */
  length = 0;
  readonly #rows: Map<string, CollectionRow | null> = new Map();
  /** The keys that have a row. */
  readonly #keys: SortedSet = new SortedSet();
  /** The start and the end of each complete range, in order. */
  readonly #edges: string[];

  /** Starts with only the size known. If that is 0, the whole collection is known. */
  constructor(size: number | undefined) {
    this.size = size;
    this.#edges = size === 0 ? ["", END] : [];
  }

  get(key: string): KnownRow {
    const row = this.#rows.get(key);
    return row === undefined && this.#isCovered(key) ? null : row;
  }

  /** Replaces what is known of a key. */
  put(key: string, row: KnownRow): void {
    const old = this.#rows.get(key);
    const kept = row === null && this.#isCovered(key) ? undefined : row;
    this.length += lengthOf(key, kept) - lengthOf(key, old);
    if (kept === undefined) this.#rows.delete(key);
    else this.#rows.set(key, kept);
    if (kept && !old) this.#keys.add(key);
    else if (old && !kept) this.#keys.delete(key);
  }

  /** Takes what the store has for a key, unless that is known. Returns whether the key has a row. */
  fill(key: string, stored: CollectionRow | null): boolean {
    const known = this.get(key);
    if (known === undefined) this.put(key, stored);
    return (known === undefined ? stored : known) !== null;
  }

  /** Notes that all rows from `low` up to but excluding `high` are here. */
  cover(low: string, high: string): void {
    const [from, to] = [lowerBound(this.#edges, low), lowerBound(this.#edges, high + NEXT)];
    // An edge that falls within a complete range is not needed.
    const added = [...from % 2 === 0 ? [low] : [], ...to % 2 === 0 ? [high] : []];
    for (const edge of added) this.length += edge.length + ROW_OVERHEAD / 2;
    this.#edges.splice(from, to - from, ...added);
  }

  /** The first keys of a span, up to the first gap in what is known, and what the span still needs beyond that. */
  range({ low, high, isReverse, limit }: Span): { readonly keys: string[]; readonly rest: Span | undefined } {
    const index = lowerBound(this.#edges, isReverse ? high : low + NEXT);
    const beginsInGap = index % 2 === 0;
    const start = isReverse ? high : low;
    // Where the known part of the span ends.
    const edge = beginsInGap ? start : this.#edges[isReverse ? index - 1 : index]!;
    const isWhole = isReverse ? edge <= low : edge >= high;
    const [from, to] = isWhole ? [low, high] : isReverse ? [edge, high] : [low, edge];
    const keys = this.#keys.range(from, to, isReverse, limit);
    if (isWhole || keys.length === limit) return { keys, rest: undefined };
    const bounds = isReverse ? { low, high: edge } : { low: edge, high };
    return { keys, rest: { ...bounds, isReverse, limit: limit - keys.length } };
  }

  #isCovered(key: string): boolean {
    const at = lowerBound(this.#edges, key);
    return (this.#edges[at] === key ? at + 1 : at) % 2 === 1;
  }
}

function lengthOf(key: string, row: KnownRow): number {
  return row === undefined ? 0 : ROW_OVERHEAD + key.length + (row?.text.length ?? 0);
}
