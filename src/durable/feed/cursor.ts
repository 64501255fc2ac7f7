/**
 * Encodes and decodes cursors, which record a reader's position in an actor's events.
 * @module
 */

/** Identifies an event. The time is included because a sequence number can be reused after a restore. */
export interface Position {
  readonly seq: number;
  /** The time of the event, or {@linkcode NO_EVENT}. */
  readonly at: number;
}

/** The sentinel time of the position before the oldest retained event. */
export const NO_EVENT = -1;

/** A reader's position. Within an event that a migration has split, `parts` counts the parts already read. */
export interface Cursor extends Position {
  readonly parts?: number | undefined;
}

const CURSOR_PATTERN = /^(?:[0-9a-z]{1,14}_)?(?:0\.0|[1-9]\d{0,14}\.\d{1,15}(?:\.[1-9]\d{0,8})?)$/;

export function isCursor(value: unknown): value is string {
  return typeof value === "string" && CURSOR_PATTERN.test(value);
}

/** Encodes a cursor as the string that users store. */
export function encodeCursor({ seq, at, parts }: Cursor): string {
  if (at === NO_EVENT) return "0.0";
  return parts === undefined ? `${seq}.${at}` : `${seq}.${at}.${parts}`;
}

/** Prefixes a cursor with the reader's view, which is a hash of the settings that filter its events. */
export function withView(cursor: string, view: string): string {
  return `${view}_${cursor}`;
}

/** Returns the view prefix that {@linkcode withView} added to a cursor, if any. */
export function viewOf(cursor: string | undefined): string | undefined {
  return cursor?.split("_").at(-2);
}

/**
 * Parses a cursor string.
 *
 * @throws {TypeError} If `text` is not a valid cursor.
 */
export function decodeCursor(text: string): Cursor {
  if (!isCursor(text)) {
    const shown = typeof text === "string"
      ? JSON.stringify(String(text).slice(0, 50))
      : `a value of type ${typeof text}`;
    throw new TypeError(`Cannot resume after ${shown}: pass the cursor of an item of this stream, or undefined`);
  }
  const [seq, at, parts] = text.split("_").at(-1)!.split(".").map(Number) as [number, number, number?];
  return { seq, at: seq === 0 ? NO_EVENT : at, parts };
}
