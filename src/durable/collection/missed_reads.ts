/**
 * Checks that a synchronous handler, when rerun after a cache miss, repeats the read that missed. If it does not, its
 * result depends on which rows were cached.
 * @module
 */

import type { Span } from "../../store/rows.ts";

/** What a read asks a collection for: the rows of some keys, a range, or the number of rows. */
export type CollectionRead = readonly string[] | Span | "size";

/** The reads of one turn that missed the cache, and that no rerun of the handler has repeated yet. */
export class MissedReads {
  /** The name of the collection, by the id of each read. */
  readonly #pending: Map<string, string> = new Map();

  /** The name of a collection with a missed read that no rerun of the handler has repeated, if any. */
  get unrepeated(): string | undefined {
    return this.#pending.values().next().value;
  }

  add(name: string, read: CollectionRead): void {
    for (const id of idsOf(name, read)) this.#pending.set(id, name);
  }

  repeat(name: string, read: CollectionRead): void {
    if (this.#pending.size > 0) { for (const id of idsOf(name, read)) this.#pending.delete(id); }
  }
}

/** Returns one id per key, as a rerun may group keys differently. Collection names cannot contain spaces. */
function idsOf(name: string, read: CollectionRead): string[] {
  if (read === "size") return [name];
  return "low" in read ? [`${name} range ${JSON.stringify(read)}`] : read.map((key) => `${name} key ${key}`);
}
