/**
 * A map for entries that come and go quickly, such as the open asks of a connection.
 * @module
 */

/**
 * The minimum number of deletions between copies of the map. It is low enough that a copy dies before V8 promotes it.
 */
const DELETIONS_MIN = 256;

/**
 * A `Map` whose deleted entries are freed by minor garbage collections.
 *
 * V8 gives a `Map` a new table whenever deletions have filled the last one, and links the old table to the new. Once a
 * table has reached the old generation, it keeps all later tables and their entries alive until a full collection.
 * Copying the map periodically breaks that chain.
 */
export class TransientMap<K, V> {
  #map: Map<K, V> = new Map();
  #deletions = 0;

  get size(): number {
    return this.#map.size;
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  set(key: K, value: V): void {
    this.#map.set(key, value);
  }

  /** Removes an entry, and returns whether there was one. */
  delete(key: K): boolean {
    if (!this.#map.delete(key)) return false;
    // A larger map is copied less often, so that a deletion pays for at most one copied entry.
    if (++this.#deletions >= DELETIONS_MIN + this.#map.size) {
      this.#map = new Map(this.#map);
      this.#deletions = 0;
    }
    return true;
  }

  values(): MapIterator<V> {
    return this.#map.values();
  }

  /** Removes all entries, and returns their values in the order in which they were added. */
  takeAll(): V[] {
    const values = [...this.#map.values()];
    this.#map.clear();
    return values;
  }
}
