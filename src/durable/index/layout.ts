/**
 * How indexes are stored. Each shard has an entity id that belongs to no actor, with these collections:
 *
 * - `~` has a stamp for each kind with indexes;
 * - `~kind/index` has the entries, as keys;
 * - `~kind/index/keys` has the entry of each actor under its key. So an entry is found and removed even if the code now
 *   computes another state from the same data;
 * - `~kind/~attendance` has a `PresenceRecord` under the key of each actor at which tabs are present. An empty stamp of
 *   that name says that there may be some, so that other kinds need no read for them.
 *
 * No collection of a program begins with `~`. That is how exports and imports know what to leave out.
 * @module
 */

import { encodePart } from "../../store/row_keys.ts";
import type { RowWrites } from "../../store/rows.ts";

/** The reserved kind under which each shard stores its indexes. */
export const INDEX_KIND = "cinema.index";

/** The name of the collection that holds the index metadata of each kind, a {@linkcode Stamp}. */
export const STAMPS_COLLECTION = "~";

/** The stored metadata of one index in a shard. */
export interface IndexMetadata {
  readonly name: string;
  /**
   * Everything besides an actor's data that determines its entry, as JSON: the kind's version, and the indexed fields
   * and their types.
   */
  readonly definition: string;
  isComplete: boolean;
  /** For each indexed field, the type tags of all values seen so far. */
  readonly types: string[];
}

/**
 * Stored metadata which certifies that a kind's indexes in a shard were maintained through the end of `epoch`. The
 * stamp becomes stale after an import, or when the shard gets an owner that does not know the indexes.
 */
export interface Stamp {
  readonly epoch: number;
  readonly indexes: readonly IndexMetadata[];
}

/** The names of the two collections that store an index: the sorted entries, and each actor's entry by key. */
export interface IndexCollections {
  readonly entries: string;
  readonly keys: string;
}

/** Names the collections of an index. */
export function collectionsOf(kind: string, index: string): IndexCollections {
  return { entries: `~${kind}/${index}`, keys: `~${kind}/${index}/keys` };
}

/** Returns the name under which a kind's presence records, and the stamp that flags them, are stored. */
export function presenceName(kind: string): string {
  return `~${kind}/~attendance`;
}

/** Changes of the indexes of a shard, which are stored together. */
export class IndexWrites {
  readonly entityId: string;
  readonly rows: Map<string, RowWrites> = new Map();

  constructor(entityId: string) {
    this.entityId = entityId;
  }

  /** Sets the index metadata of a kind, or deletes it if `stamp` is undefined. */
  stamp(kind: string, stamp: Stamp | undefined): this {
    this.#put(STAMPS_COLLECTION, encodePart(kind), stamp && JSON.stringify(stamp));
    return this;
  }

  /** Sets or deletes an actor's presence record, which lists its connected browser tabs. */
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
