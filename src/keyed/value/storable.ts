/**
 * Wraps the codec of `src/values/` with the store's size limit and errors. Also copies and compares values.
 * @module
 */

import { typeOfValue } from "../../values/classes.ts";
import { treeOfText, valueOfText } from "../../values/decode.ts";
import { type EncodeOptions, textOfValue } from "../../values/encode.ts";
import { isError } from "../../values/errors.ts";
import { asJson } from "../../values/fallbacks.ts";
import { TAGGED } from "../../values/tags.ts";
import { trimmingErrors } from "../../values/trimmed_errors.ts";
import { isActorRef, type LiveWriter, pendingValueRemedy, streamRemedy } from "../../values/live.ts";
import { ValueError, ValueTooLongError } from "../../values/value_error.ts";
import { VALUE_LENGTH_MAX } from "../limits.ts";
import { plainCopyOf } from "./plain_copy.ts";

const STRICT_ENCODING: EncodeOptions = { lengthMax: VALUE_LENGTH_MAX };
const LENIENT_ENCODING: EncodeOptions = { fallback: asJson };
const REPLY_ENCODING: EncodeOptions = trimmingErrors();

/** An object viewed as a record of its fields. */
export type Fields = Record<string, unknown>;

/**
 * Encodes a value for storage; `undefined` stays `undefined`. `what` describes the value in errors.
 *
 * @throws {TypeError} If the value would not survive a round trip.
 * @throws {RangeError} If the value is too large.
 */
export function encode(value: unknown, what: string, options?: EncodeOptions, live?: LiveWriter): string | undefined {
  let text: string | undefined;
  try {
    text = textOfValue(
      value,
      options === undefined ? STRICT_ENCODING : { lengthMax: VALUE_LENGTH_MAX, ...options },
      live,
    );
  } catch (error) {
    throw storeError(error, what);
  }
  if (text !== undefined) checkLength(text, what);
  return text;
}

/** Encodes a message for storage. It must be a plain object, so that its `type` is readable without any class. */
export function encodeMessage(message: object, what: string): string {
  const type = typeOfValue(message);
  if (type === undefined) return encode(message, what)!;
  throw new TypeError(`Cannot store ${what}: it has the type ${type.name}; put it into a field of a plain message`);
}

/** The inverse of {@linkcode encode}. */
export function decode<T = unknown>(text: string | undefined): T {
  return (text === undefined ? undefined : valueOfText(text)) as T;
}

/** The type of an encoded message, even if the rest of it cannot be read here. */
export function typeOfMessage(text: string): string {
  return (treeOfText(text) as { readonly type: string }).type;
}

/** Whether an encoded value contains type tags, as opposed to plain JSON. */
export function hasTags(text: string): boolean {
  return text[0] === TAGGED;
}

/** Encodes a value leniently and without a size limit. For values that are already validated, or only compared. */
export function uncheckedText(value: unknown): string {
  return textOfValue(value, LENIENT_ENCODING)!;
}

/** Encodes a value, or returns undefined if the codec rejects it. */
export function textIfStorable(value: unknown): string | undefined {
  try {
    return textOfValue(value);
  } catch (error) {
    if (error instanceof ValueError) return undefined;
    throw error;
  }
}

/** Turns an error of the codec into one that says what could not be stored. Any other error is returned as it is. */
export function storeError(error: unknown, what: string): unknown {
  if (error instanceof ValueTooLongError) return lengthError(error.length, what);
  return error instanceof ValueError ? lossError(what, error.message, error) : error;
}

/** The error for a value that cannot be stored. `loss` begins with the path of the field. */
export function lossError(what: string, loss: string, { part, path }: Partial<ValueError> = {}): TypeError {
  const remedy = pendingValueRemedy(part);
  if (remedy !== undefined) {
    return new TypeError(`Cannot store ${what}: ${loss.replace(", which is not registered", "")}. ${remedy}`);
  }
  const start = `Cannot store ${what}: ${loss}; use plain data, a built-in type such as Date or Map`;
  if (isActorRef(part)) {
    // The error names the internal class `EntityAddress`, which users know only as the interface `EntityRef`.
    return new TypeError(`${start.replace("EntityAddress", "EntityRef")}, or the actor's key or registered name`);
  }
  if (!(part instanceof ReadableStream)) {
    return new TypeError(`${start}, or a class that is passed to registerClass()${streamRemedy(part)}`);
  }
  const uploadHint =
    `. If ${path} is a stream for an actor of hostInMemory(), let it return ctx.address, and send to that`;
  return new TypeError(
    `${start}, or the stream's contents${streamRemedy(part)}${what === "the message" ? uploadHint : ""}`,
  );
}

/** Throws if a text is too long for a row of the store. */
export function checkLength({ length }: { readonly length: number }, what: string): void {
  if (length > VALUE_LENGTH_MAX) throw lengthError(length, what);
}

function lengthError(length: number, what: string): RangeError {
  const remedy = what === "the state" ? ". Move the part that grows into a Collection" : "";
  return new RangeError(`Cannot store ${what} of ${length} characters: the limit is ${VALUE_LENGTH_MAX}${remedy}`);
}

/** A deep copy of a storable value. Strings are shared, so it is cheaper than a round trip through its text. */
export function copyOf<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOf) as T;
  if (typeOfValue(value) !== undefined) return decode(uncheckedText(value));
  const copy = { ...value } as Fields;
  for (const name in copy) if (typeof copy[name] === "object") copy[name] = copyOf(copy[name]);
  return copy as T;
}

/** Compares two storable values, whatever the order of their fields. The order within a `Map` or a `Set` counts. */
export function isEqual(a: unknown, b: unknown): boolean {
  if (a === b || Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  const type = typeOfValue(a);
  const otherType = typeOfValue(b);
  // Compare errors by their fields only, because earlier releases stored errors without their class.
  if (isError(a) && isError(b) && !type?.hasCodec) return isEqual(fieldsOfError(a), fieldsOfError(b));
  // Compare types by name, because registering a class again creates a second type object with the same name.
  if (type?.name !== otherType?.name) return false;
  if (type !== undefined) return isEqual(type.encode(a as never), otherType!.encode(b as never));
  if (Array.isArray(a) || Array.isArray(b)) {
    return Array.isArray(a) && Array.isArray(b) && a.length === b.length && a.every((item, at) => isEqual(item, b[at]));
  }
  const [fields, others] = [a, b].map((value) => Object.entries(value).filter(([, field]) => field !== undefined));
  return fields!.length === others!.length &&
    fields!.every(([name, field]) => Object.hasOwn(b, name) && isEqual(field, (b as Fields)[name]));
}

function fieldsOfError(error: Error): Fields {
  return { ...error, name: error.name, message: error.message, cause: error.cause, errors: undefined };
}

/** The direct children of an object: its field values, its items, or its encoded data, such as a map's entries. */
export function partsOf(value: object): readonly unknown[] {
  const type = typeOfValue(value);
  if (type === undefined) return Array.isArray(value) ? value : Object.values(value);
  if (value instanceof Date) return [value.getTime()];
  const data = type.encode(value as never);
  return isFields(data) ? Object.values(data) : [data].flat(type.name === "Map" ? 2 : 1);
}

/**
 * Validates and copies a value that leaves a handler, because it may alias the actor's `state`, which later turns
 * mutate. A state that is a class instance is copied as its fields and getter values.
 */
export function copyForSender(value: unknown, what: string, state: object): unknown {
  if (value === undefined || typeof value === "boolean") return value;
  if (Number.isFinite(value)) return (value as number) + 0;
  try {
    return plainCopyOf(value) ?? decode(encode(value, what, REPLY_ENCODING));
  } catch (error) {
    const withFields = withoutState(value, state);
    if (withFields === value) throw error;
    return decode(encode(withFields, what, REPLY_ENCODING));
  }
}

/** Replaces `state` within a value by its fields and getters. Returns `value` itself unless it contains `state`. */
export function withoutState(value: unknown, state: object): unknown {
  return replaceState(value, state, new Set());
}

function replaceState(value: unknown, state: object, seen: Set<unknown>): unknown {
  if (value === state) return Object.fromEntries(readableNames(state).map((name) => [name, Reflect.get(state, name)]));
  if (typeof value !== "object" || value === null || seen.has(value)) return value;
  seen.add(value);
  if (typeOfValue(value) !== undefined) return value;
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

/** Whether a value is an object that is made of fields, unlike an array, a `Date` or a `Map`. */
export function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value) && typeOfValue(value) === undefined;
}
