/**
 * Encodes collection keys as strings that sort alike in JavaScript, SQLite and PostgreSQL, because they have neither
 * `\0` nor surrogates. The encoding is stored, so it must never change:
 *
 * - a number is `n` and the 16 hexadecimal digits of its bits, flipped so that they sort numerically;
 * - a string is `s`, its characters and `\x01`. Those below `\x03` and from `\ud7ff` on are escaped;
 * - an array is `t` and its parts.
 * @module
 */

import { COLLECTION_NAME_LENGTH_MAX, ROW_KEY_LENGTH_MAX } from "./limits.ts";

/**
 * A key of a {@linkcode Collection}. Numbers come first and sort numerically, then strings in the order of `<`, and
 * then arrays, part by part.
 *
 * So `1` and `"1"` are different keys, and `"10"` comes before `"9"`. The order is the same in every store.
 */
export type CollectionKey = string | number | readonly (string | number)[];

/** Sorts after every encoded key, and after every continuation of a prefix. */
export const AFTER_ALL_KEYS = "\ue000";

/** Appending this to a string gives its successor in sort order. It also terminates a string within a key. */
export const SUCCESSOR_SUFFIX = "\x01";

/** The length of an encoded number, including its tag. */
export const NUMBER_LENGTH = 17;

// deno-lint-ignore no-control-regex -- These characters are the point.
const TO_ESCAPE = /[\0-\x02\ud7ff-\uffff]/g;
// deno-lint-ignore no-control-regex -- As above.
const ESCAPED = /\x02.|\ud7ff..../g;
const COLLECTION_NAME_PATTERN = new RegExp(`^[\\w.-]{1,${COLLECTION_NAME_LENGTH_MAX}}$`);
const SIGN_BIT = 0x80000000;
/** The digits of each byte. `toString(16)` is slow for words that are not small integers. */
const HEX: readonly string[] = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));
const bits: DataView = new DataView(new ArrayBuffer(8));

/** Whether a collection can have this name. */
export function isCollectionName(name: unknown): name is string {
  return typeof name === "string" && COLLECTION_NAME_PATTERN.test(name);
}

/**
 * Encodes a key. `-0` is the same key as `0`.
 *
 * @throws {TypeError | RangeError} If the value is not a key, or too long.
 */
export function encodeKey(key: unknown): string {
  const text = Array.isArray(key) ? encodeArray(key) : encodePart(key);
  if (text.length <= ROW_KEY_LENGTH_MAX) return text;
  throw new RangeError(
    `Cannot use the key ${JSON.stringify(key).slice(0, 50)}...: it takes ${text.length} characters in the store, and ` +
      `the limit is ${ROW_KEY_LENGTH_MAX}. Use a hash of it, and keep the rest in the value`,
  );
}

/** Encodes a key prefix, so that the result is a prefix of every matching encoded key. */
export function encodePrefix(prefix: unknown): string {
  return typeof prefix === "string" ? encodeKey(prefix).slice(0, -SUCCESSOR_SUFFIX.length) : encodeKey(prefix);
}

/** The inverse of {@linkcode encodeKey}. */
export function decodeKey(text: string): CollectionKey {
  const isArray = text[0] === "t";
  const parts: (string | number)[] = [];
  for (let at = isArray ? 1 : 0; at < text.length;) {
    const isNumber = text[at] === "n";
    const end = isNumber ? at + NUMBER_LENGTH : text.indexOf(SUCCESSOR_SUFFIX, at) + 1;
    parts.push(isNumber ? decodeNumber(text, at + 1) : text.slice(at + 1, end - 1).replace(ESCAPED, unescapeUnit));
    at = end || text.length;
  }
  return isArray ? parts : parts[0]!;
}

function encodeArray(parts: readonly unknown[]): string {
  const texts = ["t"];
  for (const part of parts) texts.push(encodePart(part));
  return texts.join("");
}

/** Encodes a string or a number, of any length. */
export function encodePart(part: unknown): string {
  if (typeof part === "string") return `s${part.replace(TO_ESCAPE, escapeUnit)}${SUCCESSOR_SUFFIX}`;
  if (typeof part !== "number" || !Number.isFinite(part)) {
    const shown = part instanceof Date ? "a Date" : typeof part === "object" && part !== null ? "an object" : part;
    const rule = "a key is a string, a finite number, or a flat array of those";
    throw new TypeError(`Cannot use ${typeof part === "bigint" ? "a bigint" : String(shown)} in a key: ${rule}`);
  }
  return `n${encodeNumber(part)}`;
}

/** Encodes a number as 16 hexadecimal digits that sort numerically. */
export function encodeNumber(part: number): string {
  bits.setFloat64(0, part + 0);
  const high = bits.getUint32(0);
  const low = bits.getUint32(4);
  return part < 0 ? `${hex(~high)}${hex(~low)}` : `${hex(high | SIGN_BIT)}${hex(low)}`;
}

function decodeNumber(text: string, at: number): number {
  const high = parseInt(text.slice(at, at + 8), 16);
  const low = parseInt(text.slice(at + 8, at + 16), 16);
  const isNegative = high < SIGN_BIT;
  bits.setUint32(0, isNegative ? ~high : high - SIGN_BIT);
  bits.setUint32(4, isNegative ? ~low : low);
  return bits.getFloat64(0);
}

function hex(word: number): string {
  return HEX[word >>> 24]! + HEX[word >>> 16 & 0xff]! + HEX[word >>> 8 & 0xff]! + HEX[word & 0xff]!;
}

function escapeUnit(unit: string): string {
  const code = unit.charCodeAt(0);
  return code < 3 ? `\x02${code}` : `\ud7ff${code.toString(16)}`;
}

function unescapeUnit(escaped: string): string {
  return String.fromCharCode(parseInt(escaped.slice(1), 16));
}
