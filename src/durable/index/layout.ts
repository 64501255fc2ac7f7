/**
 * How indexes are stored. Each shard has a stream that belongs to no actor, with these collections:
 *
 * - `~` has a stamp for each kind with indexes;
 * - `~kind/index` has the entries, as keys;
 * - `~kind/index/keys` has the entry of each actor under its key. So an entry is found and removed even if the code now
 *   computes another state from the same data;
 * - `~kind/~attendance` has a `RoomRecord` under the key of each actor at which tabs are present. An empty stamp of
 *   that name says that there may be some, so that other kinds need no read for them.
 *
 * No collection of a program begins with `~`. That is how exports and imports know what to leave out.
 * @module
 */

import { encodePart } from "../store/row_keys.ts";
import type { RowWrites } from "../store/rows.ts";

/** The kind of those streams. */
export const INDEX_KIND = "cinema.index";

/** The collection of the stamps. */
export const STAMPS = "~";

/** What a shard knows of one index. */
export interface StampedIndex {
  readonly name: string;
  /** All that its entries depend on, besides the data of the actors. */
  readonly definition: string;
  isComplete: boolean;
  /** For each field, the tags of the types that it has had. */
  readonly types: string[];
}

/**
 * Says that the owners of a shard have kept a kind's indexes up to date, to the end of an epoch. An owner that knows
 * nothing of them leaves the stamp behind, and so does an import.
 */
export interface Stamp {
  readonly epoch: number;
  readonly indexes: readonly StampedIndex[];
}

/** The collections of one index. */
export interface IndexCollections {
  readonly entries: string;
  readonly keys: string;
}

/** Names the collections of an index. */
export function collectionsOf(kind: string, index: string): IndexCollections {
  return { entries: `~${kind}/${index}`, keys: `~${kind}/${index}/keys` };
}

/** Names the collection and the stamp of a kind's attendance. */
export function presenceName(kind: string): string {
  return `~${kind}/~attendance`;
}

/** Changes of the indexes of a shard, which are stored together. */
export class IndexWrites {
  readonly stream: string;
  readonly rows: Map<string, RowWrites> = new Map();

  constructor(stream: string) {
    this.stream = stream;
  }

  /** Sets or deletes the stamp of a kind. */
  stamp(kind: string, stamp: Stamp | undefined): this {
    this.#put(STAMPS, encodePart(kind), stamp && JSON.stringify(stamp));
    return this;
  }

  /** Sets or deletes the record of who is present at an actor. */
  presence(kind: string, key: string, text: string | undefined): this {
    this.#put(presenceName(kind), encodePart(key), text);
    return this.stamp(presenceName(kind), { epoch: 0, indexes: [] });
  }

  /** Deletes all entries of an index. */
  clear({ entries, keys }: IndexCollections): void {
    for (const name of [entries, keys]) this.rows.set(name, { isCleared: true, rows: new Map() });
  }

  /** Adds, replaces or deletes the entry of an actor. */
  move(index: IndexCollections, key: string, { from, to }: Record<"from" | "to", string | undefined>): void {
    if (from !== undefined) this.#put(index.entries, from, undefined);
    if (to !== undefined) this.#put(index.entries, to, "0");
    this.#put(index.keys, encodePart(key), to && JSON.stringify(to));
  }

  #put(name: string, key: string, text: string | undefined): void {
    let writes = this.rows.get(name);
    if (writes === undefined) this.rows.set(name, writes = { isCleared: false, rows: new Map() });
    writes.rows.set(key, text === undefined ? null : { key, version: 0, text });
  }
}
