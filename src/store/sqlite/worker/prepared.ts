/**
 * Runs the transactions and queries that the engine encodes.
 * @module
 */

import type { DatabaseSync, StatementSync } from "node:sqlite";
import { PAGE_LENGTH } from "../../limits.ts";
import type { ThreadQuery } from "../requests.ts";
import { PagedQuery, type Prepared, prepareRows, type SqliteRow } from "./pages.ts";

/** Formats rows for a reply: each value is followed by `\0`. */
export function textOfRows(rows: readonly SqliteRow[]): string {
  let text = "";
  for (const row of rows) text += `${row.join("\0")}\0`;
  return text;
}

/** The statements of a connection, by their number. Each is prepared at its first use, which keeps the start quick. */
export class PreparedStatements {
  readonly #database: DatabaseSync;
  readonly #texts: readonly string[];
  readonly #prepared: (Prepared | undefined)[] = [];
  readonly #paged: (PagedQuery | undefined)[] = [];
  readonly #beginWriting: StatementSync;
  readonly #beginReading: StatementSync;
  readonly #commit: StatementSync;
  readonly #rollback: StatementSync;

  constructor(database: DatabaseSync, texts: readonly string[]) {
    this.#database = database;
    this.#texts = texts;
    this.#beginWriting = database.prepare("begin immediate");
    this.#beginReading = database.prepare("begin");
    this.#commit = database.prepare("commit");
    this.#rollback = database.prepare("rollback");
  }

  /** Runs an encoded transaction. `Requests.write` describes the encoding and the result. */
  write(steps: string): { readonly stoppedAt: number } | undefined {
    const parts = steps.split("\0");
    this.#beginWriting.run();
    try {
      let selected: SqliteRow[number] = "";
      let at = 0;
      for (let step = 0; at < parts.length; step++) {
        const name = parts[at]!;
        const count = Number(parts[at + 1]);
        const statement = this.#statementOf(parseInt(name));
        const parameters = parts.slice(at + 2, at + 2 + count);
        const suffix = name[name.length - 1];
        if (suffix === "=") selected = statement.all(...parameters)[0]?.[0] ?? "";
        else if (suffix === "+") statement.run(selected, ...parameters);
        else if (statement.run(...parameters).changes === 0 && suffix === "!") {
          this.#rollback.run();
          return { stoppedAt: step };
        }
        at += 2 + count;
      }
      this.#commit.run();
      return undefined;
    } catch (error) {
      // On a full disk SQLite has already rolled back, and a second rollback would throw.
      if (this.#database.isTransaction) this.#rollback.run();
      throw error;
    }
  }

  /** Runs groups of queries in one transaction. `Requests.read` describes the result. */
  read(groups: readonly (readonly ThreadQuery[])[]): string[][] {
    const results: string[][] = [];
    // Without a transaction each query would lock the file, which takes longer than most queries.
    this.#beginReading.run();
    try {
      for (let length = 0; results.length < groups.length && length < PAGE_LENGTH;) {
        const texts = groups[results.length]!.map((query) => this.#query(query));
        results.push(texts);
        for (const text of texts) length += text.length;
      }
    } catch (error) {
      if (results.length === 0) throw error;
    } finally {
      if (this.#database.isTransaction) this.#commit.run();
    }
    return results;
  }

  #statementOf(number: number): Prepared {
    return this.#prepared[number] ??= prepareRows(this.#database, this.#texts[number]!);
  }

  #query([number, keys, ...parameters]: ThreadQuery): string {
    if (keys === 0) return textOfRows(this.#statementOf(number).all(...parameters));
    const query = this.#paged[number] ??= new PagedQuery(this.#database, this.#texts[number]!);
    let text = "";
    let length = 0;
    for (let rowsLeft = parameters.pop() as number;;) {
      const { rows, isLast } = query.next(parameters, rowsLeft);
      for (const row of rows) {
        text += `${row.join("\0")}\0`;
        length += (row.at(-1) as string).length;
        if (length >= PAGE_LENGTH) return text;
      }
      rowsLeft -= rows.length;
      if (isLast || rowsLeft === 0) return text;
      // The next batch begins after the last row.
      parameters.splice(-keys, keys, ...rows.at(-1)!.slice(0, keys));
    }
  }
}
