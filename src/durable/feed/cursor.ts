/**
 * Cursors: how a reader says where it is in the events of an actor.
 * @module
 */

/** An event of an actor. After a restore its number may name another event, which then has another time. */
export interface Position {
  readonly seq: number;
  /** When it happened, or {@linkcode NO_EVENT}. */
  readonly at: number;
}

/** The time of a position before the first event that is kept. */
export const NO_EVENT = -1;

/** A position, and how many parts of its event a reader has if a migration has split it and some are missing. */
export interface Cursor extends Position {
  readonly parts?: number | undefined;
}

const CURSOR = /^(?:[0-9a-z]{1,14}_)?(?:0\.0|[1-9]\d{0,14}\.\d{1,15}(?:\.[1-9]\d{0,8})?)$/;

/** Whether a value has the form of a cursor. */
export function isCursor(value: unknown): value is string {
  return typeof value === "string" && CURSOR.test(value);
}

/** The text that users keep. */
export function encodeCursor({ seq, at, parts }: Cursor): string {
  if (at === NO_EVENT) return "0.0";
  return parts === undefined ? `${seq}.${at}` : `${seq}.${at}.${parts}`;
}

/** A cursor that also identifies its reader's view: a hash of the settings that select the reader's events. */
export function withView(cursor: string, view: string): string {
  return `${view}_${cursor}`;
}

/** The view that a cursor names, if any. */
export function viewOf(cursor: string | undefined): string | undefined {
  return cursor?.split("_").at(-2);
}

/**
 * Reads a cursor.
 *
 * @throws {TypeError} If it is not one.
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
