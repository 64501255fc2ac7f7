/**
 * The order-preserving encoding of index entries: an actor's indexed values, followed by its key. It extends that of
 * `row_keys.ts`, and is also a stored format. Each value starts with a type tag, so values sort by type first.
 * @module
 */

import { decodeKey, encodeNumber, encodePart, NUMBER_LENGTH, SUCCESSOR_SUFFIX } from "./row_keys.ts";

/** The value of an indexed field. `null` sorts first, and also represents an absent field. */
export type IndexValue = string | number | boolean | Date | null;

/** The tag of `null`, which fits a field of any type. */
export const NULL_TAG = "0";

/** The types of values by their tags. */
export const TYPE_NAMES: Readonly<Record<string, string>> = {
  s: "a string",
  n: "a number",
  b: "a boolean",
  d: "a Date",
};

/** The tag of a value's type; undefined if it cannot be ordered. */
export function typeTagOf(value: unknown): string | undefined {
  if (value === null) return NULL_TAG;
  if (typeof value === "string") return "s";
  if (typeof value === "boolean") return "b";
  if (typeof value === "number") return Number.isNaN(value) ? undefined : "n";
  return value instanceof Date && !Number.isNaN(value.getTime()) ? "d" : undefined;
}

/** The type of a value, for an error. It does not reveal the value. */
export function typeNameOf(value: unknown): string {
  if (value === undefined || Number.isNaN(value)) return `${value}`;
  const other = value instanceof Date ? "an invalid Date" : Array.isArray(value) ? "an array" : "an object";
  return TYPE_NAMES[typeTagOf(value) ?? ""] ?? (typeof value === "object" ? other : `a ${typeof value}`);
}

/** Encodes values. The result is a prefix of every entry that starts with these values. */
export function encodeValues(values: readonly IndexValue[]): string {
  let text = "";
  for (const value of values) {
    text += value === null
      ? NULL_TAG
      : typeof value === "string"
      ? encodePart(value)
      : typeTagOf(value) + encodeNumber(+value);
  }
  return text;
}

/** The inverse of {@linkcode encodeValues}. */
export function decodeValues(text: string): IndexValue[] {
  const values: IndexValue[] = [];
  for (let at = 0; at < text.length;) {
    const tag = text[at];
    const end = tag === NULL_TAG ? at + 1 : tag === "s" ? text.indexOf(SUCCESSOR_SUFFIX, at) + 1 : at + NUMBER_LENGTH;
    if (tag === NULL_TAG) values.push(null);
    else if (tag === "s") values.push(decodeKey(text.slice(at, end)) as string);
    else {
      const number = decodeKey(`n${text.slice(at + 1, end)}`) as number;
      values.push(tag === "d" ? new Date(number) : tag === "b" ? number === 1 : number);
    }
    at = end || text.length;
  }
  return values;
}
