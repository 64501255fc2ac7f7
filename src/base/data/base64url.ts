/**
 * Base64url encoding, for embedding keys in URL-safe cursors.
 * @module
 */

/** Encodes a short string, which must not contain lone surrogates. */
export function toBase64Url(text: string): string {
  return new TextEncoder().encode(text).toBase64({ alphabet: "base64url", omitPadding: true });
}

/** The inverse of {@linkcode toBase64Url}. Returns undefined for malformed input or a `\0`, which no key contains. */
export function fromBase64Url(encoded: string): string | undefined {
  if (!/^[\w-]*$/.test(encoded) || encoded.length % 4 === 1) return undefined;
  const bytes = Uint8Array.fromBase64(encoded, { alphabet: "base64url" });
  return bytes.includes(0) ? undefined : new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
}
