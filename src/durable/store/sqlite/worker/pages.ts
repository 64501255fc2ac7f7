/**
 * Reads tables in batches whose size is bounded in bytes.
 * @module
 */

import type { DatabaseSync } from "node:sqlite";

/** A row, without the names of its columns. */
export type Row = readonly (string | number)[];

/** A statement that returns rows as arrays, which cost half as much as objects. Node's types lack this. */
export interface Prepared {
  setReturnArrays(enabled: boolean): void;
  run(...parameters: Row): { readonly changes: number | bigint };
  all(...parameters: Row): Row[];
}

/** Rows that are in memory at a time. */
const BATCH_ROWS = 100;

/** A value with more bytes is read alone. */
const LARGE_BYTES = 32_768;

/** Prepares a statement that returns rows as arrays. */
export function prepareRows(database: DatabaseSync, sql: string): Prepared {
  const statement = database.prepare(sql) as unknown as Prepared;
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
  /** Has null in place of large values; SQLite knows their size without reading them. */
  readonly #batch: Prepared;
  readonly #whole: Prepared;

  /** Prepares the query. */
  constructor(database: DatabaseSync, sql: string) {
    const bounded = sql.replace(/\/\* large \*\/ (\w+)/, `iif(octet_length($1) > ${LARGE_BYTES}, null, $1)`);
    this.#batch = prepareRows(database, bounded);
    this.#whole = prepareRows(database, sql);
  }

  /** Up to `limit` rows after `cursor`. `parameters` come before those of the cursor. Call it in a transaction. */
  *rows(parameters: Row, cursor: Row, limit: number): Generator<Row> {
    for (let left = limit; left > 0; left -= BATCH_ROWS) {
      const batch = this.#batch.all(...parameters, ...cursor, Math.min(left, BATCH_ROWS));
      for (let n = 0; n < batch.length; n++) {
        const row = batch[n]!;
        if (row.at(-1) !== null) yield row;
        else yield this.#whole.all(...parameters, ...(batch[n - 1]?.slice(0, cursor.length) ?? cursor), 1)[0]!;
      }
      if (batch.length < BATCH_ROWS) return;
      cursor = batch.at(-1)!.slice(0, cursor.length);
    }
  }
}
