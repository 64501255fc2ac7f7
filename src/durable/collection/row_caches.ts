/**
 * The caches of the collections of one actor.
 * @module
 */

import { RowCache } from "./row_cache.ts";

/**
 * One actor's row caches, one per collection. The cache of an empty collection is created lazily, because many are
 * never used.
 */
export class RowCaches {
  readonly #names: readonly string[];
  #byName: Map<string, RowCache> | undefined;

  /** All collections are initially assumed to be empty. */
  constructor(names: readonly string[]) {
    this.#names = names;
  }

  /** Whether the collection is declared. */
  has(name: string): boolean {
    return this.#names.includes(name);
  }

  /** The cache of a declared collection. */
  get(name: string): RowCache {
    let rowCache = this.#byName?.get(name);
    if (rowCache === undefined) this.set(name, rowCache = new RowCache(0));
    return rowCache;
  }

  set(name: string, rowCache: RowCache): void {
    (this.#byName ??= new Map()).set(name, rowCache);
  }

  /** The caches created so far, by collection name. Collections without a cache are empty. */
  entries(): Iterable<[string, RowCache]> {
    return this.#byName ?? [];
  }
}
