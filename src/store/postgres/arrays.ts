/**
 * Writes values as PostgreSQL array literals.
 * @module
 */

/** Encodes values as an array. None can be null, because a server with `array_nulls = off` reads `NULL` as a text. */
export function arrayOf(values: readonly (string | number)[]): string {
  return `{${values.map(elementOf).join(",")}}`;
}

/** Encodes a value as an element of an array. */
export function elementOf(value: string | number): string {
  if (typeof value === "number") return `${value}`;
  // Most values need no escaping, and checking takes a tenth of the time of replacing.
  const isPlain = !value.includes('"') && !value.includes("\\");
  return isPlain ? `"${value}"` : `"${value.replaceAll(/["\\]/g, "\\$&")}"`;
}
