/**
 * Measures the buffers of a local message, which a burst's measurement of the heap does not see.
 * @module
 */

/** A buffer that many messages share takes its memory once. */
const counted = new WeakSet<object>();

/** The bytes of the buffers among the fields of a message, except those that were counted before. */
export function newBufferBytesOf(message: object): number {
  let bytes = 0;
  // Unlike `Object.values`, this calls no getter.
  for (const { value } of Object.values(Object.getOwnPropertyDescriptors(message))) {
    if (!(ArrayBuffer.isView(value) || value instanceof ArrayBuffer) || counted.has(value)) continue;
    counted.add(value);
    bytes += value.byteLength;
  }
  return bytes;
}
