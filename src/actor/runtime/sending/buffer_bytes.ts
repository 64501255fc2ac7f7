/**
 * Measures the buffers of a local message, which a measurement of the heap does not see.
 * @module
 */

/** A buffer that many messages share takes its memory once. */
const counted = new WeakSet<object>();

/** How many values of one message are searched for buffers, from the top down. */
const VALUES_MAX = 256;

/** The bytes of the buffers among the fields of a message, or also below them, except those counted before. */
export function newBufferBytesOf(message: object, depth: "fields" | "nested" = "fields"): number {
  let bytes = 0;
  const values: unknown[] = [message];
  for (const value of values) {
    if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) {
      if (!counted.has(value)) bytes += value.byteLength;
      counted.add(value);
    } else if (value === message || (depth === "nested" && typeof value === "object" && value !== null)) {
      for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
        if (values.length === VALUES_MAX) break;
        // This calls no getter.
        values.push(Object.getOwnPropertyDescriptor(value, key)?.value);
      }
    }
  }
  return bytes;
}
