/**
 * The caches of the collections of one actor.
 * @module
 */

import { KnownRows } from "./known_rows.ts";

/**
 * The caches of one actor, one for each declared collection. The cache of an empty collection is made on first use,
 * because many never get any.
 */
export class RowCaches {
  readonly #names: readonly string[];
  #byName: Map<string, KnownRows> | undefined;

  /** All collections begin as empty. */
  constructor(names: readonly string[]) {
    this.#names = names;
  }

  /** Whether the collection is declared. */
  has(name: string): boolean {
    return this.#names.includes(name);
  }

  /** The cache of a declared collection. */
  get(name: string): KnownRows {
    let known = this.#byName?.get(name);
    if (known === undefined) this.set(name, known = new KnownRows(0));
    return known;
  }

  set(name: string, known: KnownRows): void {
    (this.#byName ??= new Map()).set(name, known);
  }

  /** The caches that were made, by name. The other collections are empty. */
  made(): Iterable<[string, KnownRows]> {
    return this.#byName ?? [];
  }
}
