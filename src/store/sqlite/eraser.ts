/**
 * Overwrites the unused bytes of a file's pages with zeros. They still hold rows that were deleted or replaced.
 *
 * SQLite's own features do not suffice: `secure_delete` slows down commits and misses the copies that moved rows leave
 * behind, and `vacuum` stops all commits until it is done and needs every permission on Deno.
 *
 * Only bytes that mean nothing to SQLite change, so neither a reader nor a crash can tell the difference. The layout is
 * described in https://www.sqlite.org/fileformat2.html.
 * @module
 */

import { HEADER_BYTES, headerOf } from "./header.ts";
import type { RawDatabaseFile } from "./raw_file.ts";
import { SQLITE_CORRUPT } from "./result_codes.ts";

/** The types of pages in the pointer map. */
const [ROOT, FREE, FIRST_OVERFLOW, LATER_OVERFLOW, NON_ROOT_TREE_PAGE] = [1, 2, 3, 4, 5] as const;

/** The types of B-tree pages. */
const [INDEX_INTERIOR, TABLE_INTERIOR, INDEX_LEAF, TABLE_LEAF] = [2, 5, 10, 13] as const;

/** The page at this offset is reserved for locks. */
const LOCK_OFFSET = 0x4000_0000;

/** Bytes that are erased at a time, which blocks the event loop for a few ms. It divides `LOCK_OFFSET`. */
const STEP_BYTES = 2_097_152;

type Range = readonly [from: number, to: number];

/**
 * Zeroes the unused bytes in a batch of pages from `page` (initially 1), and returns the next batch's first page. Call
 * it only while the WAL is empty and a write transaction keeps it so.
 */
export function eraseStep(file: RawDatabaseFile, page: number): number | "done" | "impossible" {
  const eraser = new Eraser(file);
  if (!eraser.hasMap) return "impossible";
  const next = eraser.eraseFrom(page);
  return next > eraser.lastPage ? "done" : next;
}

/** Overwrites the unused bytes of a file's pages, during one step of erasing. */
class Eraser {
  /** The number of the last page. The first is 1. */
  readonly lastPage: number;
  /** Whether the file has the pointer map that says what each page is. Another program can remove it. */
  readonly hasMap: boolean;
  readonly #file: RawDatabaseFile;
  readonly #pageBytes: number;
  readonly #usableBytes: number;
  readonly #lockPage: number;
  /** The bytes in use at the beginning of each free page. */
  readonly #usedBytesByFreePage: Map<number, number> = new Map();
  /** The pages that were read so far. */
  readonly #pages: Map<number, DataView> = new Map();

  /** Reads the header and the list of free pages. */
  constructor(file: RawDatabaseFile) {
    const start = file.read(0, HEADER_BYTES);
    if (start === undefined) throw damagedPageError(1);
    const header = headerOf(start);
    this.#file = file;
    this.#pageBytes = header.pageBytes;
    this.#usableBytes = header.usableBytes;
    this.#lockPage = LOCK_OFFSET / this.#pageBytes + 1;
    this.lastPage = header.lastPage;
    this.hasMap = header.hasMap;
    for (let number = header.firstFreeTrunk; number !== 0;) {
      const trunk = this.#read(number);
      const end = 8 + 4 * trunk.getUint32(4);
      if (this.#usedBytesByFreePage.has(number) || end > this.#usableBytes) throw damagedPageError(number);
      this.#usedBytesByFreePage.set(number, end);
      for (let at = 8; at < end; at += 4) this.#usedBytesByFreePage.set(trunk.getUint32(at), 0);
      number = trunk.getUint32(0);
    }
  }

  /** Erases one step's pages, and returns the first page of the next step. */
  eraseFrom(start: number): number {
    const pageBytes = this.#pageBytes;
    const next = start + STEP_BYTES / pageBytes;
    // Windows does not let a process read the page that is reserved for locks.
    const first = start === this.#lockPage ? start + 1 : start;
    const count = Math.min(next, this.lastPage + 1) - first;
    if (count <= 0) return next;
    const position = (first - 1) * pageBytes;
    const buffer = this.#file.read(position, count * pageBytes)?.buffer;
    if (buffer === undefined) throw damagedPageError(this.lastPage);
    for (let at = 0; at < count; at++) {
      this.#pages.set(first + at, new DataView(buffer, at * pageBytes, pageBytes));
    }
    const changed: number[] = [];
    for (let at = 0; at < count; at++) if (this.#erase(first + at)) changed.push(at);
    if (changed.length === 0) return next;
    const from = changed[0]! * pageBytes;
    const to = (changed.at(-1)! + 1) * pageBytes;
    this.#file.write(position + from, new Uint8Array(buffer, from, to - from));
    return next;
  }

  /** Zeroes the unused bytes in the in-memory copy of a page. Returns whether any byte changed. */
  #erase(number: number): boolean {
    if (number === 1 || number === this.#mapPageOf(number)) return false;
    const page = this.#read(number);
    let hasErased = false;
    for (const [from, to] of this.#unusedRangesOf(number, page)) {
      if (from > to || to > this.#usableBytes) throw damagedPageError(number);
      const bytes = new Uint8Array(page.buffer, page.byteOffset + from, to - from);
      if (isZero(bytes)) continue;
      bytes.fill(0);
      hasErased = true;
    }
    return hasErased;
  }

  #unusedRangesOf(number: number, page: DataView): readonly Range[] {
    const [type] = this.#pointerMapEntryOf(number);
    if ((type === FREE) !== this.#usedBytesByFreePage.has(number)) throw damagedPageError(number);
    if (type === FREE) return [[this.#usedBytesByFreePage.get(number)!, this.#usableBytes]];
    if (type === ROOT || type === NON_ROOT_TREE_PAGE) return unusedInTree(number, page);
    const isLast = page.getUint32(0) === 0;
    return isLast ? [[this.#endOfOverflow(number), this.#usableBytes]] : [];
  }

  /**
   * Returns the offset at which the data ends in a cell's last overflow page. That page does not record its length, so
   * this follows the pointer map back to the cell, which has the total size.
   */
  #endOfOverflow(last: number): number {
    let first = last;
    let pages = 1;
    while (this.#pointerMapEntryOf(first)[0] === LATER_OVERFLOW && pages <= this.lastPage) {
      first = this.#pointerMapEntryOf(first)[1];
      pages++;
    }
    const [type, owner] = this.#pointerMapEntryOf(first);
    if (type !== FIRST_OVERFLOW) throw damagedPageError(last);
    const page = this.#read(owner);
    for (const cell of cellsOf(owner, page)) {
      const overflow = overflowOf(page, cell, this.#usableBytes);
      if (overflow?.first !== first) continue;
      const rest = overflow.bytes - (pages - 1) * (this.#usableBytes - 4);
      if (rest > 0) return 4 + rest;
    }
    throw damagedPageError(last);
  }

  #mapPageOf(number: number): number {
    const span = Math.floor(this.#usableBytes / 5) + 1;
    const map = number - (number - 2) % span;
    return map === this.#lockPage ? map + 1 : map;
  }

  #pointerMapEntryOf(number: number): readonly [type: number, parent: number] {
    const map = this.#mapPageOf(number);
    if (number <= map) throw damagedPageError(number);
    const entries = this.#read(map);
    const at = 5 * (number - map - 1);
    return [entries.getUint8(at), entries.getUint32(at + 1)];
  }

  #read(number: number): DataView {
    if (number < 1) throw damagedPageError(number);
    const page = this.#pages.get(number) ?? this.#file.read((number - 1) * this.#pageBytes, this.#pageBytes);
    if (page === undefined) throw damagedPageError(number);
    this.#pages.set(number, page);
    return page;
  }
}

/** The gap between the cell pointers and the cells, and the free blocks among the cells. */
function unusedInTree(number: number, page: DataView): readonly Range[] {
  const cells = cellsOf(number, page);
  const unused: Range[] = [[headerBytesOf(number, page) + 2 * cells.length, page.getUint16(5) || 65_536]];
  for (let block = page.getUint16(1); block !== 0; block = page.getUint16(block)) {
    if (block < unused.at(-1)![1] || block + 4 > page.byteLength) throw damagedPageError(number);
    unused.push([block + 4, block + Math.max(page.getUint16(block + 2), 1)]);
  }
  // Check that no cell starts in a supposedly unused range, so that a corrupt page header cannot destroy rows.
  if (unused.some(([from, to]) => cells.some((cell) => cell >= from && cell < to))) throw damagedPageError(number);
  return unused;
}

function headerBytesOf(number: number, page: DataView): number {
  const type = page.getUint8(0);
  if (type === INDEX_LEAF || type === TABLE_LEAF) return 8;
  if (type === INDEX_INTERIOR || type === TABLE_INTERIOR) return 12;
  throw damagedPageError(number);
}

/** The offsets of the cells of a B-tree page. */
function cellsOf(number: number, page: DataView): number[] {
  const cells: number[] = [];
  const from = headerBytesOf(number, page);
  for (let n = page.getUint16(3) - 1; n >= 0; n--) cells.push(page.getUint16(from + 2 * n));
  return cells;
}

/** The first overflow page of a cell, and the bytes in all of them. Undefined if the cell has none. */
function overflowOf(page: DataView, cell: number, usable: number): { first: number; bytes: number } | undefined {
  const type = page.getUint8(0);
  let at = type === INDEX_INTERIOR ? cell + 4 : cell;

  /** Sizes and row ids of a store are below 2 ** 56, so they never have the special ninth byte. */
  function readVarint(): number {
    for (let value = 0;;) {
      const byte = page.getUint8(at++);
      value = value * 128 + (byte & 0x7f);
      if (byte < 0x80) return value;
    }
  }

  const payload = readVarint();
  if (type === TABLE_LEAF) readVarint();
  const localMax = type === TABLE_LEAF ? usable - 35 : Math.floor((usable - 12) * 64 / 255) - 23;
  if (payload <= localMax) return undefined;
  const localMin = Math.floor((usable - 12) * 32 / 255) - 23;
  const filling = localMin + (payload - localMin) % (usable - 4);
  const local = filling <= localMax ? filling : localMin;
  return { first: page.getUint32(at + local), bytes: payload - local };
}

function isZero(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at++) if (bytes[at] !== 0) return false;
  return true;
}

function damagedPageError(page: number): Error {
  return Object.assign(new Error(`Page ${page} is damaged`), { errcode: SQLITE_CORRUPT });
}
