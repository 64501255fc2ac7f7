/**
 * Reads tables in batches whose size is bounded in bytes.
 * @module
 */

import type { DatabaseSync } from "node:sqlite";

/** A row, without the names of its columns. */
export type SqliteRow = readonly (string | number)[];

/** A statement that returns rows as arrays, which cost half as much as objects. Node's types lack this. */
export interface Prepared {
  run(...parameters: SqliteRow): { readonly changes: number | bigint };
  all(...parameters: SqliteRow): SqliteRow[];
}

/** The maximum number of rows fetched at a time. */
const BATCH_ROWS_MAX = 250;

/** A row whose value exceeds this size is fetched on its own. */
const LARGE_BYTES = 16_384;

/** Prepares a statement that returns rows as arrays. */
export function prepareRows(database: DatabaseSync, sql: string): Prepared {
  const statement = database.prepare(sql) as unknown as Prepared & { setReturnArrays(enabled: boolean): void };
  statement.setReturnArrays(true);
  return statement;
}

/**
 * A query that is read in batches. It does not use `iterate`, which is three times slower on Deno, and silently ends
 * early on a damaged file.
 *
 * The cursor columns come first in each row. Their parameters come just before the last one, which is the limit. The
 * column that may be large comes last, and is marked in the SQL by a comment `large` before its name.
 */
export class PagedQuery {
  /** A variant of the query that returns null for large values. SQLite knows their size without reading them. */
  readonly #withoutLargeValues: Prepared;
  readonly #withLargeValues: Prepared;
  /** The adaptive batch size. It drops after a large row: few of those fit in a page, and they are slow to look up. */
  #batchRows = BATCH_ROWS_MAX;

  constructor(database: DatabaseSync, sql: string) {
    const bounded = sql.replace(/\/\* large \*\/ (\w+)/, `iif(octet_length($1) > ${LARGE_BYTES}, null, $1)`);
    this.#withoutLargeValues = prepareRows(database, bounded);
    this.#withLargeValues = prepareRows(database, sql);
  }

  /** The next rows: at most `limit`, and one alone if it is large. `parameters` end with the cursor. */
  next(parameters: SqliteRow, limit: number): { readonly rows: readonly SqliteRow[]; readonly isLast: boolean } {
    const size = Math.min(limit, this.#batchRows);
    const rows = this.#withoutLargeValues.all(...parameters, size);
    const firstLargeIndex = rows.findIndex((row) => row[row.length - 1] === null);
    this.#batchRows = firstLargeIndex === -1 ? Math.min(2 * this.#batchRows, BATCH_ROWS_MAX) : 1;
    if (firstLargeIndex === -1) return { rows, isLast: rows.length < size };
    return {
      rows: firstLargeIndex === 0 ? this.#withLargeValues.all(...parameters, 1) : rows.slice(0, firstLargeIndex),
      isLast: false,
    };
  }
}
