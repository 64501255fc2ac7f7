/**
 * The rows of collections, as a store sees them.
 *
 * In a database, rows are in the table `item`, under the id of a `collection`. Clearing a collection only detaches that
 * id from the actor, and housekeeping removes the items later.
 * @module
 */

/** A row of a collection. `key` is made by `encodeKey`, `text` is JSON, and `version` counts migrations. */
export interface CollectionRow {
  readonly key: string;
  readonly version: number;
  readonly text: string;
}

/** The writes to one collection. Clearing comes first; `null` deletes a row, if there is one. */
export interface RowWrites {
  readonly isCleared: boolean;
  readonly rows: Map<string, CollectionRow | null>;
}

/** The first `limit` rows from `low` up to but excluding `high`; with `isReverse`, the last ones. */
export interface Span {
  readonly low: string;
  readonly high: string;
  readonly isReverse: boolean;
  readonly limit: number;
}

/** A collection that has rows. */
export interface StoredCollection {
  readonly name: string;
  readonly size: number;
}

/**
 * Reads collections. A read returns at most `PAGE_ROWS` rows, and ends with the row that brings the characters of the
 * texts to `lengthMax`, which is at most `PAGE_LENGTH`.
 */
export interface RowStore {
  /** The collections of an actor that have rows, in the order of their names. Its cost does not grow with them. */
  collections(stream: string): Promise<readonly StoredCollection[]>;
  /** The rows that have one of these keys, in their order. The keys are sorted and distinct, at most `PAGE_ROWS`. */
  rowsAt(stream: string, name: string, keys: readonly string[], lengthMax: number): Promise<readonly CollectionRow[]>;
  /** The rows of a span, in its direction. Its limit is from 1 to `PAGE_ROWS`. */
  rowsIn(stream: string, name: string, span: Span, lengthMax: number): Promise<readonly CollectionRow[]>;
}

/** The first rows of a page, up to the one that brings the characters of their texts to `lengthMax`. */
export function rowsWithin(page: readonly CollectionRow[], lengthMax: number): readonly CollectionRow[] {
  let length = 0;
  const last = page.findIndex(({ text }) => (length += text.length) >= lengthMax);
  return last === -1 ? page : page.slice(0, last + 1);
}

/** What a row counts besides its characters: about its bytes in memory. It also keeps commits of tiny rows short. */
export const ROW_OVERHEAD = 150;

/** The characters of these writes, with the overhead of each row. */
export function lengthOfRows(writes: ReadonlyMap<string, RowWrites>): number {
  let length = 0;
  for (const { rows } of writes.values()) {
    for (const [key, row] of rows) length += ROW_OVERHEAD + key.length + (row?.text.length ?? 0);
  }
  return length;
}

/** Adds later writes to earlier ones. It copies them, because a turn goes into another batch if its own is split. */
export function mergeRows(into: Map<string, RowWrites>, later: ReadonlyMap<string, RowWrites>): void {
  for (const [name, { isCleared, rows }] of later) {
    const earlier = isCleared ? undefined : into.get(name);
    if (earlier === undefined) into.set(name, { isCleared, rows: new Map(rows) });
    else for (const [key, row] of rows) earlier.rows.set(key, row);
  }
}

/** The number of rows that the store has in one of an actor's collections. */
export function sizeIn(stored: readonly StoredCollection[], name: string): number {
  return stored.find((collection) => collection.name === name)?.size ?? 0;
}
