/**
 * Finds the parts of a value that JSON would change or drop, before the value is sent.
 * @module
 */

import { checkArray, type OnArrayLoss } from "./array_fields.ts";

/** The maximum nesting depth. No message needs more, and the limit also catches cycles. */
export const LEVELS_MAX = 1_000;

/** The problem reported for a value that is nested too deeply. Its path shows only the first levels and the last. */
// A template would stay in every bundle.
export const TOO_DEEP = "is 1000 levels deep, or in a circle";
const LEVELS_SHOWN = 5;

/** From this length on, a connection sends a string raw, which saves escaping and parsing it. */
export const LONG_CHARS_MIN = 16_384;

/** Facts that are collected while a value is checked. */
export interface JsonLook {
  /** Whether the value contains -0, which JSON can represent but `JSON.stringify` writes as 0. */
  hasNegativeZero: boolean;
  /** The total length of its strings: a lower bound of the JSON's length, to refuse a huge value before encoding it. */
  length: number;
  /** The part of `length` that is in long strings. */
  longLength: number;
  /** The number of its fields and items. */
  parts: number;
  /** The class instance that cannot be encoded, if that is the loss. */
  instance?: object;
  /** Replaces the warning of an array with named fields. */
  readonly onArrayLoss?: OnArrayLoss | undefined;
}

/**
 * Describes where and why JSON would change a value, as in `items[2].when is a Date`; `undefined` if nothing changes.
 * An `undefined` field is allowed, because a missing field reads the same. Named fields of an array only cause
 * a warning, and non-enumerable properties are not checked.
 *
 * @param look Receives the other facts that were found.
 * @param isRevived Whether the receiver restores values that have a `toJSON()`.
 */
export function jsonLoss(value: unknown, look: JsonLook, isRevived: boolean): string | undefined {
  if (value === undefined) return undefined;
  const loss = isObject(value) && isMessage(value) && !(isRevived && writesItself(value))
    ? classLoss(value) ?? fieldLoss(value, look, isRevived, 0)
    : lossOf(value, look, isRevived, 0);
  if (loss === undefined) return undefined;
  return loss.startsWith(" ") ? `it${loss}` : loss.startsWith(".") ? loss.slice(1) : loss;
}

/** Describes what JSON would lose, with its path from this value. The path is built only once a problem is found. */
function lossOf(value: unknown, look: JsonLook, isRevived: boolean, level: number): string | undefined {
  if (typeof value === "boolean" || value === null) return undefined;
  if (typeof value === "string") {
    look.length += value.length;
    if (value.length >= LONG_CHARS_MIN) look.longLength += value.length;
    return undefined;
  }
  if (typeof value === "number") {
    if (value === 0) look.hasNegativeZero ||= Object.is(value, -0);
    return Number.isFinite(value) ? undefined : ` is ${value}`;
  }
  if (!isObject(value)) return value === undefined ? " is undefined" : ` is a ${typeof value}`;
  if (level === LEVELS_MAX) return ` ${TOO_DEEP}`;
  if (isRevived && writesItself(value)) return lossOf(value.toJSON(""), look, isRevived, level + 1);
  const kind: unknown = Object.getPrototypeOf(value);
  if (kind === Array.prototype && Array.isArray(value)) return itemLoss(value, look, isRevived, level);
  if (kind === Object.prototype || kind === null) return fieldLoss(value, look, isRevived, level);
  if (Array.isArray(value) && isForeign(kind, Array)) return itemLoss(value, look, isRevived, level);
  if (isForeign(kind, Object)) return fieldLoss(value, look, isRevived, level);
  look.instance = value;
  return ` is an object of ${classOf(value)}`;
}

function itemLoss(items: readonly unknown[], look: JsonLook, isRevived: boolean, level: number): string | undefined {
  checkArray(items, look.onArrayLoss);
  look.parts += items.length;
  for (let at = 0; at < items.length; at++) {
    const loss = lossOf(items[at], look, isRevived, level + 1);
    if (loss !== undefined) return within(`[${at}]`, loss, level);
  }
  return undefined;
}

function fieldLoss(value: object, look: JsonLook, isRevived: boolean, level: number): string | undefined {
  // In a for-in loop V8 reads fields by index and knows that they are own properties. With Object.keys() or
  // Object.hasOwn() it looks each one up by name, and the check takes a third longer.
  for (const key in value) {
    if (!Object.prototype.hasOwnProperty.call(value, key)) continue;
    const field = (value as Record<string, unknown>)[key];
    look.parts++;
    const isShortString = typeof field === "string" && field.length < LONG_CHARS_MIN;
    if (isShortString) look.length += field.length;
    if (isShortString || field === undefined) continue;
    const loss = lossOf(field, look, isRevived, level + 1);
    if (loss !== undefined) return within(stepTo(key), loss, level);
  }
  const [symbol] = Object.getOwnPropertySymbols(value);
  return symbol === undefined ? undefined : `[${String(symbol)}] is named by a symbol`;
}

/** The step of a path that leads to a field, as code would write it. */
export function stepTo(key: string): string {
  return /^[\w$]+$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}

/** Puts a step of the path before a loss. */
function within(step: string, loss: string, level: number): string {
  if (level < LEVELS_SHOWN || level === LEVELS_MAX - 1 || !loss.endsWith(TOO_DEEP)) return step + loss;
  return level === LEVELS_SHOWN ? `…${loss}` : loss;
}

/** Whether a value is a message whose data is entirely in its own fields, whatever its class. */
export function isMessageOfFields(value: unknown): value is object {
  return isObject(value) && isMessage(value) && classLoss(value) === undefined;
}

/** A message may be an object of a class, as long as all of it is in its fields. */
function classLoss(message: object): string | undefined {
  let kind: object | null = Object.getPrototypeOf(message);
  for (; kind !== null && kind !== Object.prototype && !isForeign(kind, Object); kind = Object.getPrototypeOf(kind)) {
    const member = Reflect.ownKeys(kind).find((key) => key !== "constructor");
    if (member !== undefined) return `.${String(member)} is in ${classOf(message)}, and not in its fields`;
  }
  return undefined;
}

/**
 * Whether `prototype` is that of a built-in class in another realm. Under Jest, `response.json()` and
 * `structuredClone()` return such objects.
 */
export function isForeign(prototype: unknown, builtIn: object): boolean {
  const own: unknown = Object.getOwnPropertyDescriptor(prototype, "constructor")?.value;
  const { toString } = Function.prototype;
  return typeof own === "function" && own.prototype === prototype && toString.call(own) === toString.call(builtIn);
}

/** Whether the value is a message. The codec gets the message object itself, not only its fields. */
function isMessage(value: object): boolean {
  return !Array.isArray(value) && typeof (value as { type?: unknown }).type === "string";
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function writesItself(value: object): value is { toJSON(key: string): unknown } {
  return typeof (value as { toJSON?: unknown }).toJSON === "function";
}

/** Names the class of an object for an error: `the class Money`. */
export function classOf(value: object): string {
  const name: unknown = value.constructor?.name;
  return typeof name === "string" && name !== "" ? `the class ${name}` : "a class";
}
