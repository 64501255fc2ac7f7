/**
 * Makes untrusted text safe to display.
 * @module
 */

/** Control characters, which begin terminal escape sequences, and marks that change the text's direction. */
const UNSAFE = /[\p{Cc}\p{Zl}\p{Zp}\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

/**
 * Replaces each unsafe character with U+FFFD, as a decoder does with invalid bytes.
 */
export function cleanText(text: string): string {
  return text.replaceAll("\t", " ").replaceAll(UNSAFE, "\ufffd").normalize("NFC");
}
