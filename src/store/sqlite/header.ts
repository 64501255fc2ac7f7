/**
 * The header of a database file, as described in https://www.sqlite.org/fileformat2.html.
 * @module
 */

/** The size of the header. */
export const HEADER_BYTES = 100;

/** The largest size of a page. The header writes it as 1. */
export const PAGE_BYTES_MAX = 65_536;

/** What the store needs from a header. */
export interface Header {
  readonly pageBytes: number;
  /** The bytes of a page without those that are reserved for extensions. */
  readonly usableBytes: number;
  /** Whether the file is in WAL mode. */
  readonly usesLog: boolean;
  /** The number of the last page. The first is 1. */
  readonly lastPage: number;
  /** The first page of the list of free pages; 0 if there is none. */
  readonly firstFreeTrunk: number;
  /** Whether the file has the pointer map that says what each page is. It comes with `auto_vacuum`. */
  readonly hasMap: boolean;
}

/** Reads the header at the start of some bytes. */
export function headerOf(bytes: DataView): Header {
  const pageBytes = bytes.getUint16(16) === 1 ? PAGE_BYTES_MAX : bytes.getUint16(16);
  return {
    pageBytes,
    usableBytes: pageBytes - bytes.getUint8(20),
    usesLog: bytes.getUint8(19) === 2,
    lastPage: bytes.getUint32(28),
    firstFreeTrunk: bytes.getUint32(32),
    hasMap: bytes.getUint32(52) !== 0,
  };
}
