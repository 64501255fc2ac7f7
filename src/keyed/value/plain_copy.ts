/**
 * Copies plain data directly. Most messages and replies are plain, and a round trip through their text would take a
 * quarter of the time of a read.
 * @module
 */

import { checkArray } from "../../values/array_fields.ts";
import { VALUE_LENGTH_MAX } from "../limits.ts";

/** The depth limit of the fast copy. Deeper values, and therefore cycles, go through the codec. */
const COPY_DEPTH_MAX = 64;

/** Upper bounds on JSON length: per string character, and per other value including its punctuation. */
const ESCAPED_CHAR_LENGTH_MAX = 6;
const VALUE_OVERHEAD_MAX = 32;

/** The remaining size budget of the value being copied, in characters of JSON. */
interface SizeBudget {
  length: number;
}

/**
 * A fast path that equals encoding and decoding, for plain JSON data that is certainly within the size limit. Returns
 * `undefined` for any other value, which must then go through the codec.
 */
export function plainCopyOf<T>(value: T): T | undefined {
  return copyValue(value, { length: VALUE_LENGTH_MAX }, 0) as T | undefined;
}

/** Whether a value is a string, a boolean, or a number that survives a JSON round trip. */
export function isJsonPrimitive(value: unknown): boolean {
  return typeof value === "string" || typeof value === "boolean" || (Number.isFinite(value) && !Object.is(value, -0));
}

function copyValue(value: unknown, budget: SizeBudget, level: number): unknown {
  budget.length -= typeof value === "string"
    ? VALUE_OVERHEAD_MAX + value.length * ESCAPED_CHAR_LENGTH_MAX
    : VALUE_OVERHEAD_MAX;
  if (budget.length < 0) return undefined;
  if (value === null || isJsonPrimitive(value)) return value;
  if (typeof value !== "object") return value === 0 ? 0 : undefined;
  if (level === COPY_DEPTH_MAX || "toJSON" in value) return undefined;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype && !Array.isArray(value)) return copyFields(value, budget, level + 1);
  return prototype === Array.prototype && Array.isArray(value) ? copyItems(value, budget, level + 1) : undefined;
}

function copyFields(fields: object, budget: SizeBudget, level: number): object | undefined {
  if (Object.getOwnPropertySymbols(fields).length > 0) return undefined;
  // Spreading copies an own `__proto__` key as an own property, so no assignment below can set the prototype.
  const copy: Record<string, unknown> = { ...fields };
  // `for...in` is used for speed: V8 reads the fields by index in such a loop.
  for (const name in copy) {
    if (!Object.prototype.hasOwnProperty.call(copy, name)) continue;
    const field = copy[name];
    if (field === undefined) {
      delete copy[name];
      continue;
    }
    budget.length -= name.length * ESCAPED_CHAR_LENGTH_MAX;
    const part = copyValue(field, budget, level);
    if (part === undefined) return undefined;
    if (!Object.is(part, field)) copy[name] = part;
  }
  return copy;
}

function copyItems(items: readonly unknown[], budget: SizeBudget, level: number): unknown[] | undefined {
  const copy: unknown[] = [];
  for (let at = 0; at < items.length; at++) {
    const part = copyValue(items[at], budget, level);
    if (part === undefined) return undefined;
    copy.push(part);
  }
  checkArray(items);
  return copy;
}
