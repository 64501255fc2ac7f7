/**
 * The hash of a text, such as that of a message with an idempotency key.
 * @module
 */

/** A 64-bit hash that detects accidental reuse of a key. It is not cryptographic. Stored rows depend on it. */
export function textHash(text: string): string {
  // Two FNV-1a hashes with different seeds.
  let a = 0x811c9dc5;
  let b = 0x9747b28c;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    a = Math.imul(a ^ code, 0x01000193);
    b = Math.imul(b ^ code, 0x01000193) ^ (b >>> 15);
  }
  return (a >>> 0).toString(36) + (b >>> 0).toString(36);
}
