/**
 * The collections of one shard in memory.
 * @module
 */

import { SortedSet } from "../../base/data/sorted_set.ts";
import type { ActorWrites } from "../batch.ts";
import { compareText } from "../../keyed/key_range.ts";
import type { CollectionRow, Span, StoredCollection } from "../rows.ts";

interface CollectionRows {
  readonly byKey: Map<string, CollectionRow>;
  readonly keys: SortedSet;
}

/** The rows of collections in a `MemoryStore`, by entity id, collection and key. Its reads are those of `RowStore`. */
export class MemoryCollections {
  readonly #actors: Map<string, Map<string, CollectionRows>> = new Map();

  /** Applies the writes of a commit for one actor. */
  write(entityId: string, { isDeleted, collections }: ActorWrites): void {
    if (isDeleted) this.#actors.delete(entityId);
    if (collections === undefined) return;
    const byName = this.#actors.get(entityId) ?? new Map<string, CollectionRows>();
    this.#actors.set(entityId, byName);
    for (const [name, { isCleared, rows }] of collections) {
      const collection = (isCleared ? undefined : byName.get(name)) ?? { byKey: new Map(), keys: new SortedSet() };
      for (const [key, row] of rows) {
        if (row === null) {
          if (collection.byKey.delete(key)) collection.keys.delete(key);
        } else {
          if (!collection.byKey.has(key)) collection.keys.add(key);
          collection.byKey.set(key, row);
        }
      }
      if (collection.byKey.size > 0) byName.set(name, collection);
      else byName.delete(name);
    }
  }

  list(entityId: string): StoredCollection[] {
    return [...this.#actors.get(entityId) ?? []].map(([name, { byKey }]) => ({ name, size: byKey.size }))
      .sort((a, b) => compareText(a.name, b.name));
  }

  rowsAt(entityId: string, name: string, keys: readonly string[], lengthMax: number): CollectionRow[] {
    const rows = this.#actors.get(entityId)?.get(name)?.byKey;
    const page: CollectionRow[] = [];
    let length = 0;
    for (const key of keys) {
      const row = rows?.get(key);
      if (row === undefined) continue;
      page.push(row);
      if ((length += row.text.length) >= lengthMax) break;
    }
    return page;
  }

  rowsIn(entityId: string, name: string, { low, high, isReverse, limit }: Span, lengthMax: number): CollectionRow[] {
    const keys = this.#actors.get(entityId)?.get(name)?.keys.range(low, high, isReverse, limit) ?? [];
    return this.rowsAt(entityId, name, keys, lengthMax);
  }
}
