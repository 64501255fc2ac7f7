/**
 * Classifies values by type, to detect stored data whose type the code no longer expects.
 * @module
 */

import { CLASS_PREFIX, typeOfValue } from "../../values/classes.ts";

/**
 * The name of a value's type, such as `"number"`, `"array"` or `"Date"`. These names are stored with a code version.
 */
export function typeOf(value: unknown): string {
  if (typeof value !== "object") return typeof value;
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  const name = typeOfValue(value)?.name;
  if (name === undefined) return "object";
  // `Error` subclasses and `Buffer` count as their base class, because users do not see them as different types.
  return value instanceof Error ? "Error" : name === "Buffer" ? "Uint8Array" : name;
}

/** Whether two types differ. `null` and an absent field fit every type, because any field may be optional. */
export function areIncompatibleTypes(a: string, b: string): boolean {
  return a !== b && !isNullishType(a) && !isNullishType(b);
}

/** Whether a type name denotes a built-in or registered class, such as `"Map"`. */
export function isClassType(type: string): boolean {
  return type.startsWith(CLASS_PREFIX) || /^[A-Z]/.test(type);
}

function isNullishType(type: string): boolean {
  return type === "null" || type === "undefined";
}

/** Describes a type for error messages: `a number`, `an array`, `an object of the class Money`. */
export function typeText(type: string): string {
  if (type.startsWith(CLASS_PREFIX)) return `an object of the ${type}`;
  return `${/^[aeio]/i.test(type) ? "an" : "a"} ${type}`;
}
