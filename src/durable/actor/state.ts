/**
 * States, events, messages and replies as JSON, and back.
 * @module
 */

import { jsonLoss } from "../../json_loss.ts";
import { VALUE_LENGTH_MAX } from "../limits.ts";
import type { StateRow } from "../store/turn.ts";

type Fields = Record<string, unknown>;

/**
 * Writes a value as JSON; `undefined` stays `undefined`. `what` names it in errors.
 *
 * @throws {TypeError} If the value would not survive a JSON round trip.
 * @throws {RangeError} When it is too large.
 */
export function encode(value: unknown, what: string): string | undefined {
  checkCarried(value, what);
  const text: string | undefined = JSON.stringify(value);
  if (text !== undefined) checkLength(text, what);
  return text;
}

/** Throws if a value would not survive a JSON round trip, or is clearly too large. */
export function checkCarried(value: unknown, what: string): void {
  const scan = { hasNegativeZero: false, length: 0 };
  const loss = jsonLoss(value, scan, false);
  if (loss !== undefined) throw new TypeError(`Cannot store ${what}: ${loss}, which JSON cannot carry`);
  checkLength(scan, what);
}

/** Whether a state differs from `text`, its JSON, because values such as `NaN` or `Infinity` were written as `null`. */
export function hasLostValues(state: object, text: string): boolean {
  return text.includes("null") && jsonLoss({ ...state }, { hasNegativeZero: false, length: 0 }, false) !== undefined;
}

/** Throws where a text is too long for a row of the store. */
export function checkLength({ length }: { readonly length: number }, what: string): void {
  if (length <= VALUE_LENGTH_MAX) return;
  throw new RangeError(`Cannot store ${what} of ${length} characters: the limit is ${VALUE_LENGTH_MAX}`);
}

/** The inverse of {@linkcode encode}. */
export function decode(text: string | undefined): unknown {
  return text === undefined ? undefined : JSON.parse(text);
}

/** A checked copy of the reply to a message. The reply may refer to the state, which later turns change. */
export function copyOfReply(reply: unknown, messageType: string): unknown {
  return decode(encode(reply, `the reply to "${messageType}"`));
}

/** A copy of a value that JSON can carry. */
export function copyOf<T>(value: T): T {
  return JSON.parse(JSON.stringify(value)) as T;
}

/** A state of the class of `like`, with the fields of `fields`. */
export function stateLike(like: object, fields: object): object {
  const prototype: unknown = Object.getPrototypeOf(like);
  if (prototype === Object.prototype) return { ...fields };
  const state = Object.create(prototype as object) as Fields;
  if (!Object.hasOwn(fields, "__proto__")) return Object.assign(state, fields);
  // Assigning a field of that name would change the class of the state.
  return Object.defineProperties(state, Object.getOwnPropertyDescriptors(fields));
}

/** A state as a row of the store; `initial` is the one that a new actor has. */
export function stateRow(seq: number, version: number, text: string, state: object, initial: object): StateRow {
  const missing = missingIn(state as Fields, initial as Fields, []);
  return { seq, version, text, missing: missing.length === 0 ? "" : JSON.stringify(missing) };
}

/** The fields of `initial` that `state` does not have, at any depth: they were deleted, and must not come back. */
function missingIn(state: Fields, initial: Fields, path: readonly string[]): string[][] {
  const missing: string[][] = [];
  for (const [name, value] of Object.entries(initial)) {
    if (typeof value === "function") continue;
    const stored = state[name];
    if (stored === undefined) missing.push([...path, name]);
    else if (isFields(value) && isFields(stored)) missing.push(...missingIn(stored, value, [...path, name]));
  }
  return missing;
}

/** Builds a state of the current class from stored fields. Fields added since then get their initial values. */
export function stateFrom(fields: Fields, missing: string, initial: object): object {
  const gone = new Set(missing === "" ? [] : (JSON.parse(missing) as string[][]).map((path) => JSON.stringify(path)));
  addDefaults(fields, initial as Fields, gone, []);
  return stateLike(initial, fields);
}

function addDefaults(state: Fields, initial: Fields, gone: ReadonlySet<string>, path: readonly string[]): void {
  for (const [name, value] of Object.entries(initial)) {
    if (typeof value === "function" || value === undefined) continue;
    const stored = state[name];
    if (stored !== undefined && !isFields(stored)) continue;
    const here = [...path, name];
    if (gone.size > 0 && gone.has(JSON.stringify(here))) continue;
    if (stored === undefined) state[name] = copyOf(value);
    else if (isFields(value) && isFields(stored)) addDefaults(stored, value, gone, here);
  }
}

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
