/**
 * Checks that a synchronous handler that runs again repeats the reads that stopped its earlier runs. If it does not,
 * its result depends on which rows were cached.
 * @module
 */

import type { Span } from "../store/rows.ts";

/** What a read asks a collection for: the rows of some keys, a range, or the number of rows. */
export type CollectionRead = readonly string[] | Span | "size";

/** The reads of one turn that have missed the cache, and that no later run has repeated. */
export class MissedReads {
  /** The name of the collection, by the id of each read. */
  readonly #pending: Map<string, string> = new Map();

  /** The collection of a read that was not repeated, if there is one. */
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

/** Keys count one by one, because a run may read them in other groups. A collection's name has no spaces. */
function idsOf(name: string, read: CollectionRead): string[] {
  if (read === "size") return [name];
  return "low" in read ? [`${name} range ${JSON.stringify(read)}`] : read.map((key) => `${name} key ${key}`);
}
