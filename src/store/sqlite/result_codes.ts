/**
 * The result codes of SQLite that the store tells apart: https://www.sqlite.org/rescode.html.
 * @module
 */

/** Another connection has a lock. Nothing was written. */
export const SQLITE_BUSY = 5;
/** The same connection has a conflicting lock. */
export const SQLITE_LOCKED = 6;
/** The file cannot be written. */
export const SQLITE_READONLY = 8;
/** The system has reported an error. The outcome of a commit is unknown afterwards. */
export const SQLITE_IOERR = 10;
/** The file is damaged. */
export const SQLITE_CORRUPT = 11;
/** The disk is full. */
export const SQLITE_FULL = 13;
/** A value is too large. */
export const SQLITE_TOOBIG = 18;
/** A row breaks a constraint. */
export const SQLITE_CONSTRAINT = 19;
/** A value has the wrong type. */
export const SQLITE_MISMATCH = 20;
/** The file does not begin with the header of a database. */
export const SQLITE_NOTADB = 26;

/** Extracts the primary result code from an extended one. */
export function primaryCode(extended: number): number {
  return extended & 0xff;
}

/** Whether a `node:sqlite` error has the primary result code `code`. */
export function hasCode(error: unknown, code: number): boolean {
  return primaryCode((error as { errcode?: number }).errcode ?? 0) === code;
}
