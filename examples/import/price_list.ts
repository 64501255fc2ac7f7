/**
 * Reads a price list, a page at a time: a CSV file in UTF-8 with a line `category,product,cents` for each product.
 * A header with those three names may put the columns into another order.
 *
 * @module
 */

import { Rejection } from "@cinema/cinema";

/** The size of a page. Each page is a step, and so costs a commit. */
const PAGE_BYTES = 16_384;
const NAME_LENGTH_MAX = 200;
/** Spreadsheets choose one of these according to the user's language. */
const SEPARATORS = [",", ";", "\t"];
const COLUMNS: readonly string[] = ["category", "product", "cents"];
/** Also matches a malformed price, such as "$4.50" or "4,50 EUR", whose line is skipped with its reason. */
const PRICE_LIKE = /^\P{L}*\d\P{L}*\p{L}{0,3}$/u;
const LF = 10;
const CR = 13;
const UTF8 = new TextDecoder("utf-8", { fatal: true });

/** One line of the list. */
export interface Product {
  readonly category: string;
  readonly name: string;
  readonly cents: number;
}

/** What a page has found out about the file, for the pages after it. */
export interface Source {
  readonly version: string;
  readonly separator: string;
  /** The names of the columns in the latest header, if there was one. */
  readonly header?: readonly string[];
}

/** Some whole lines of the file. */
export interface Page {
  readonly source: Source;
  /** For each line its product, or why it has none; `undefined` if it is blank or a header. */
  readonly lines: readonly (Product | string | undefined)[];
  /** The offset of the next page; `undefined` after the last. */
  readonly next: number | undefined;
}

/** A text that changes whenever the file is written or replaced. */
export function versionOf({ size, mtime, ctime }: Deno.FileInfo): string {
  return `${size} ${mtime?.getTime()} ${ctime?.getTime()}`;
}

/** Reads the page at an offset. Throws a `Rejection` if a retry would not help. */
export async function readPage(path: string, from: number, known?: Source): Promise<Page> {
  using file = await Deno.open(path).catch((error) => {
    throw error instanceof Deno.errors.NotFound ? new Rejection(`${path} does not exist`) : error;
  });
  await file.seek(from, Deno.SeekMode.Start);
  const bytes = new Uint8Array(PAGE_BYTES);
  let length = 0;
  for (let count: number | null = 0; count !== null && length < PAGE_BYTES; length += count ?? 0) {
    count = await file.read(bytes.subarray(length));
  }
  // An offset means nothing in another version of the file.
  const version = versionOf(await file.stat());
  if (known !== undefined && version !== known.version) {
    throw new Rejection(`${path} has changed during the import: import it again`);
  }
  if (bytes.subarray(0, length).includes(0)) throw new Rejection(`${path} is not UTF-8 text: save it as "CSV UTF-8"`);
  const isLast = length < PAGE_BYTES;
  const end = isLast ? length : bytes.lastIndexOf(LF) + 1 || bytes.lastIndexOf(CR) + 1;
  if (!isLast && end === 0) throw new Rejection(`${path} has a line of over ${PAGE_BYTES} bytes at offset ${from}`);
  const texts = splitLines(bytes.subarray(0, end));
  let source: Source = known ?? { version, separator: bestSeparator(texts) };
  if (from === 0) refuseUnknownHeader(path, bytes.subarray(0, end), source.separator);
  const lines: (Product | string | undefined)[] = [];
  for (const text of texts) {
    const names = namesIn(text, source.separator);
    if (isHeader(names)) {
      source = { ...source, header: names };
      lines.push(undefined);
    } else if (isPartialHeader(names) && !confirms(names, source)) {
      throw headerError(path, names);
    } else {
      lines.push(parse(text, source));
    }
  }
  return { source, lines, next: isLast ? undefined : from + end };
}

/** The fields of a line as names of columns: in lower case, and without empty ones at the end. */
function namesIn(text: string | null, separator: string): string[] {
  const names = splitFields(text?.toLowerCase() ?? "", separator) ?? [];
  return names.slice(0, names.findLastIndex((name) => name !== "") + 1);
}

/** Further columns are not allowed, because one could hide the rest of a price with a comma. */
function isHeader(names: readonly string[]): boolean {
  return names.length === COLUMNS.length && COLUMNS.every((column) => names.includes(column));
}

function isPartialHeader(names: readonly string[]): boolean {
  return COLUMNS.filter((column) => names.includes(column)).length >= 2;
}

/** Whether a partial header, such as `category,product,price`, has its known names where they are expected. */
function confirms(names: readonly string[], { header = COLUMNS }: Source): boolean {
  return names.every((name, index) => !COLUMNS.includes(name) || header[index] === name);
}

/** Refuses a file that begins with a header of other names, because the order of its columns is unknown. */
function refuseUnknownHeader(path: string, page: Uint8Array, separator: string): void {
  // This decoder is lenient, so that a header is recognized even if it is not UTF-8.
  const rows = new TextDecoder().decode(page).split(/[\r\n]/).map((text) => namesIn(text, separator));
  if (rows.some(isPartialHeader)) return;
  // Shorter lines are blank, or titles.
  const first = rows.find((names) => names.filter((name) => name !== "").length >= COLUMNS.length);
  if (first !== undefined && !first.some((name) => PRICE_LIKE.test(name))) throw headerError(path, first);
}

function headerError(path: string, names: readonly string[]): Rejection {
  const missing = COLUMNS.filter((column) => !names.includes(column)).map((column) => `"${column}"`);
  const cause = missing.length > 0 ? `lacks ${missing.join(", ")}` : "has further columns";
  return new Rejection(
    `The header "${names.join(", ")}" of ${path} ${cause}: name exactly ${COLUMNS.join(", ")}, in any order. ` +
      "If that line is a product, correct its price",
  );
}

/** Decodes each line by itself; `null` stands for one that is not UTF-8. */
function splitLines(bytes: Uint8Array): (string | null)[] {
  const lines: (string | null)[] = [];
  for (let start = 0; start < bytes.length;) {
    let end = start;
    while (end < bytes.length && bytes[end] !== LF && bytes[end] !== CR) end++;
    try {
      lines.push(UTF8.decode(bytes.subarray(start, end)));
    } catch {
      lines.push(null);
    }
    start = end + (bytes[end] === CR && bytes[end + 1] === LF ? 2 : 1);
  }
  return lines;
}

/** The separator of the header, or else the one that gives the most lines their three fields. */
function bestSeparator(texts: readonly (string | null)[]): string {
  const ofHeader = SEPARATORS.find((separator) => texts.some((text) => isHeader(namesIn(text, separator))));
  if (ofHeader !== undefined) return ofHeader;
  const fits = (separator: string) => texts.filter((text) => splitFields(text ?? "", separator)?.length === 3).length;
  // In a tie the comma loses, because it may be part of a name or a price.
  return SEPARATORS.reduce((best, separator) => fits(separator) >= Math.max(1, fits(best)) ? separator : best);
}

function parse(text: string | null, { separator, header = COLUMNS }: Source): Product | string | undefined {
  if (text === null) return 'it is not UTF-8: save the file as "CSV UTF-8"';
  const fields = splitFields(text, separator);
  if (fields === undefined) return "a quote is misplaced, or not closed on this line";
  if (fields.every((field) => field === "")) return undefined;
  const [category = "", name = "", cents = ""] = COLUMNS.map((column) => fields[header.indexOf(column)]);
  if (fields.length < header.length || fields.slice(header.length).some((field) => field !== "")) {
    return `expected ${header.slice(0, -1).join(", ")} and ${header.at(-1)}, but found ${fields.length} fields`;
  }
  if ([category, name].some((field) => field === "" || field.length > NAME_LENGTH_MAX)) {
    return `the category and the product must have 1 to ${NAME_LENGTH_MAX} characters`;
  }
  if (!/^\d{1,15}$/.test(cents)) return `the price must be a whole number of cents, but is "${cents}"`;
  return { category, name, cents: Number(cents) };
}

/** Splits a line into its fields, without their quotes and padding; `undefined` if the quotes are malformed. */
function splitFields(text: string, separator: string): string[] | undefined {
  const field = new RegExp(`(?: *"((?:[^"]|"")*)" *|([^"${separator}]*))(${separator}|$)`, "y");
  const fields: string[] = [];
  for (;;) {
    const [, quoted, plain = "", after] = field.exec(text) ?? [];
    if (after === undefined) return undefined;
    fields.push((quoted?.replaceAll('""', '"') ?? plain).trim().normalize());
    if (after === "") return fields;
  }
}
