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

/** The name and row count of a non-empty collection. */
export interface StoredCollection {
  readonly name: string;
  readonly size: number;
}

/**
 * Reads collections. A read returns at most `PAGE_ROWS` rows, and stops after the row at which the total text length
 * reaches `lengthMax`, which must not exceed `PAGE_LENGTH`.
 */
export interface RowStore {
  /** Lists an actor's non-empty collections, sorted by name. The cost does not depend on their sizes. */
  collections(entityId: string): Promise<readonly StoredCollection[]>;
  /** Reads the rows for `keys`, in key order. The keys must be sorted, distinct, and at most `PAGE_ROWS`. */
  rowsAt(entityId: string, name: string, keys: readonly string[], lengthMax: number): Promise<readonly CollectionRow[]>;
  /** Reads the rows of a key range, in the span's direction. `span.limit` must be from 1 to `PAGE_ROWS`. */
  rowsIn(entityId: string, name: string, span: Span, lengthMax: number): Promise<readonly CollectionRow[]>;
}

/** Truncates a page after the row at which the total text length reaches `lengthMax`. */
export function rowsWithin(page: readonly CollectionRow[], lengthMax: number): readonly CollectionRow[] {
  let length = 0;
  const last = page.findIndex(({ text }) => (length += text.length) >= lengthMax);
  return last === -1 ? page : page.slice(0, last + 1);
}

/** The size added per row in limits: about its memory overhead in bytes. It also bounds commits of tiny rows. */
export const ROW_OVERHEAD = 150;

/** The characters of these writes, with the overhead of each row. */
export function lengthOfRows(writes: ReadonlyMap<string, RowWrites>): number {
  let length = 0;
  for (const { rows } of writes.values()) {
    for (const [key, row] of rows) length += ROW_OVERHEAD + key.length + (row?.text.length ?? 0);
  }
  return length;
}

/** Merges `later` into `into`. Copies the maps, because a turn's writes are reused if its batch is split. */
export function mergeRows(into: Map<string, RowWrites>, later: ReadonlyMap<string, RowWrites>): void {
  for (const [name, { isCleared, rows }] of later) {
    const earlier = isCleared ? undefined : into.get(name);
    if (earlier === undefined) into.set(name, { isCleared, rows: new Map(rows) } satisfies Required<RowWrites>);
    else for (const [key, row] of rows) earlier.rows.set(key, row);
  }
}

/** The number of rows that the store has in one of an actor's collections. */
export function sizeIn(stored: readonly StoredCollection[], name: string): number {
  return stored.find((collection) => collection.name === name)?.size ?? 0;
}
