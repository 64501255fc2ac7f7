/**
 * Lays out rows in columns.
 * @module
 */

import stringWidth from "string-width";
import { LAST_CELL_MIN } from "../limits.ts";
import { clip, printable } from "./text.ts";

const GAP = "  ";

/** A column of a table. */
export interface Column<R> {
  readonly title: string;
  readonly cell: (row: R) => string | undefined;
  /** Whether it is left out on a narrow terminal. The rightmost such column goes first. */
  readonly isOptional?: boolean;
}

/**
 * A table that is printed a page at a time. Only its last column is ever cut, so keys can always be copied. The first
 * page decides which columns fit, and a later one can only widen them.
 */
export class Table<R> {
  readonly #width: number;
  #columns: { readonly column: Column<R>; width: number }[];
  #hasBegun = false;

  /** Without a `width`, nothing is cut or left out. */
  constructor(columns: readonly Column<R>[], width: number | undefined) {
    this.#columns = columns.map((column) => ({ column, width: column.title.length }));
    this.#width = width ?? Infinity;
  }

  /** The lines for a page, after the titles if it is the first. */
  lines(rows: readonly R[]): string[] {
    if (rows.length === 0) return [];
    for (const sized of this.#columns.slice(0, -1)) {
      for (const row of rows) sized.width = Math.max(sized.width, stringWidth(cellOf(sized.column, row)));
    }
    const titles = this.#hasBegun ? [] : [this.#begin(rows)];
    return [...titles, ...rows.map((row) => this.#line((column) => cellOf(column, row)))];
  }

  #begin(rows: readonly R[]): string {
    this.#hasBegun = true;
    const last = this.#columns.at(-1)!.column;
    const needed = rows.some((row) => last.cell(row)) ? LAST_CELL_MIN : last.title.length;
    while (this.#room < needed) {
      const at = this.#columns.findLastIndex(({ column }) => column.isOptional);
      if (at < 0) break;
      this.#columns = this.#columns.toSpliced(at, 1);
    }
    return this.#line(({ title }) => title);
  }

  /** The columns that are left for the last cell. */
  get #room(): number {
    return this.#columns.slice(0, -1).reduce((room, { width }) => room - width - GAP.length, this.#width);
  }

  #line(textOf: (column: Column<R>) => string): string {
    const cells = this.#columns.map(({ column, width }, at) => {
      const text = textOf(column);
      if (at < this.#columns.length - 1) return text + " ".repeat(width - stringWidth(text));
      return this.#width === Infinity ? text : clip(text, Math.max(this.#room, LAST_CELL_MIN));
    });
    return cells.join(GAP).trimEnd();
  }
}

function cellOf<R>(column: Column<R>, row: R): string {
  return printable(column.cell(row) ?? "");
}

/** A name and its value, which may have several lines. Without a value, it is left out. */
export type Field = readonly [name: string, value: string | readonly string[] | undefined | false];

/** Names and values in two columns. */
export function fieldLines(fields: readonly Field[]): string[] {
  const given = fields.filter(([, value]) => value);
  const width = Math.max(...given.map(([name]) => name.length));
  return given.flatMap(([name, value]) => {
    return [value].flat().map((line, at) => `${(at === 0 ? name : "").padEnd(width)}${GAP}${line}`);
  });
}
