/**
 * The type of a value, as far as code that expects one type goes wrong with another.
 * @module
 */

/** The name of a value's type, such as `"number"` or `"array"`. These names are stored with a release. */
export function typeOf(value: unknown): string {
  if (value === null) return "null";
  return Array.isArray(value) ? "array" : typeof value;
}

/** Whether two types differ. `null` and an absent field fit every type, because any field may be optional. */
export function areOtherTypes(a: string, b: string): boolean {
  return a !== b && !fitsAll(a) && !fitsAll(b);
}

function fitsAll(type: string): boolean {
  return type === "null" || type === "undefined";
}

/** A type as a sentence names it: `a number`, `an array`. */
export function typeText(type: string): string {
  return `${/^[aeio]/i.test(type) ? "an" : "a"} ${type}`;
}
