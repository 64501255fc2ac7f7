/**
 * What can be stored: a value that JSON brings back unchanged. Messages, events, replies, rejections and states all
 * pass the check in this module.
 * @module
 */

import { jsonLoss } from "../../values/json_loss.ts";
import { VALUE_LENGTH_MAX } from "../common/limits.ts";

/** Characters of names and strings that stay far below `VALUE_LENGTH_MAX` however they are escaped. */
const FLAT_LENGTH_MAX = 65_536;

/** An object by its fields. */
export type Fields = Record<string, unknown>;

/**
 * Writes a value as JSON; `undefined` stays `undefined`. `what` names it in errors.
 *
 * @throws {TypeError} If the value would not survive a JSON round trip.
 * @throws {RangeError} When it is too large.
 */
export function encode(value: unknown, what: string): string | undefined {
  checkStorable(value, what);
  const text: string | undefined = JSON.stringify(value);
  if (text !== undefined) checkLength(text, what);
  return text;
}

/** The inverse of {@linkcode encode}. */
export function decode(text: string | undefined): unknown {
  return text === undefined ? undefined : JSON.parse(text);
}

/** Throws if a value would not survive a JSON round trip, or is clearly too large. */
export function checkStorable(value: unknown, what: string): void {
  const scan = { hasNegativeZero: false, length: 0 };
  const loss = jsonLoss(value, scan, false);
  if (loss !== undefined) throw lossError(what, loss);
  checkLength(scan, what);
}

/** Why a part of a value cannot be stored, as in ` is NaN` or `.when is a bigint`; `undefined` if it can. */
export function lossIn(part: unknown): string | undefined {
  return jsonLoss([part], { hasNegativeZero: false, length: 0 }, false)?.slice("[0]".length);
}

/** The error for a value that cannot be stored. `loss` begins with the path of the field. */
export function lossError(what: string, loss: string): TypeError {
  return new TypeError(`Cannot store ${what}: ${loss}, which JSON cannot carry; convert it to plain data`);
}

/** Throws if a text is too long for a row of the store. */
export function checkLength({ length }: { readonly length: number }, what: string): void {
  if (length <= VALUE_LENGTH_MAX) return;
  const remedy = what === "the state" ? ". Move the part that grows into a Collection" : "";
  throw new RangeError(`Cannot store ${what} of ${length} characters: the limit is ${VALUE_LENGTH_MAX}${remedy}`);
}

/** A deep copy of a storable value. Strings are shared, so it is cheaper than a round trip through JSON. */
export function copyOf<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOf) as T;
  const copy = { ...value } as Fields;
  for (const name in copy) if (typeof copy[name] === "object") copy[name] = copyOf(copy[name]);
  return copy as T;
}

/**
 * A copy of a plain object that has only short strings, booleans and numbers that JSON keeps; undefined for any other
 * value. Most messages are such, and their way through JSON would take a quarter of the time of a read.
 */
export function flatCopyOf<T extends object>(value: T): T | undefined {
  if (Object.getPrototypeOf(value) !== Object.prototype || Object.getOwnPropertySymbols(value).length > 0) {
    return undefined;
  }
  const copy = { ...value };
  let length = 0;
  for (const name of Object.keys(copy) as (keyof T & string)[]) {
    if (!isKept(copy[name])) return undefined;
    length += name.length + (typeof copy[name] === "string" ? copy[name].length : 0);
  }
  return length < FLAT_LENGTH_MAX ? copy : undefined;
}

/** Whether a value is a string, a boolean, or a number that JSON brings back unchanged. */
export function isKept(value: unknown): boolean {
  return typeof value === "string" || typeof value === "boolean" || (Number.isFinite(value) && !Object.is(value, -0));
}

/**
 * A checked copy of something that a handler hands out. It may refer to the actor's `state`, which later turns change.
 * A state of a class is copied as its fields and getters.
 */
export function copyForSender(value: unknown, what: string, state: object): unknown {
  if (value === undefined || typeof value === "boolean") return value;
  if (Number.isFinite(value)) return (value as number) + 0;
  try {
    return decode(encode(value, what));
  } catch (error) {
    const withFields = replaceState(value, state, new Set());
    if (withFields === value) throw error;
    return decode(encode(withFields, what));
  }
}

/** Returns `value` itself unless it contains `state`. */
function replaceState(value: unknown, state: object, seen: Set<unknown>): unknown {
  if (value === state) return Object.fromEntries(readableNames(state).map((name) => [name, Reflect.get(state, name)]));
  if (typeof value !== "object" || value === null || seen.has(value)) return value;
  seen.add(value);
  const entries = Object.entries(value).map(([name, part]) => [name, replaceState(part, state, seen), part] as const);
  if (entries.every(([, replaced, part]) => Object.is(replaced, part))) return value;
  return Array.isArray(value) ? entries.map(([, replaced]) => replaced) : Object.fromEntries(entries);
}

function readableNames(state: object): string[] {
  const names = Object.keys(state);
  for (const [name, { get }] of membersOf(state)) if (get !== undefined) names.push(name);
  return names;
}

/** The methods and accessors that an object has from its classes. */
export function* membersOf(value: object): Generator<[string, PropertyDescriptor]> {
  // The last prototype is `Object.prototype`, of this realm or another.
  for (let at = Object.getPrototypeOf(value); at !== null && Object.getPrototypeOf(at) !== null;) {
    yield* Object.entries(Object.getOwnPropertyDescriptors(at)).filter(([name]) => name !== "constructor");
    at = Object.getPrototypeOf(at);
  }
}

/** Whether a value is an object other than an array. */
export function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
