/**
 * Hexadecimal encoding of bytes.
 * @module
 */

const DIGITS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

/** The same as `bytes.toHex()`, which the oldest supported browsers do not have. */
export function toHex(bytes: Uint8Array): string {
  const native = (bytes as { toHex?(): string }).toHex?.();
  if (native !== undefined) return native;
  let text = "";
  for (const byte of bytes) text += DIGITS[byte];
  return text;
}
