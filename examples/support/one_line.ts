/**
 * Makes untrusted text safe to print on a terminal.
 *
 * @module
 */

/** Control characters, which begin terminal escape sequences, and marks that change the text's direction. */
const UNSAFE = /[\p{Cc}\p{Zl}\p{Zp}\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

/** The most characters that are shown by default. */
const CHARS_MAX = 500;

/** Returns one line without invisible characters. A long text is cut short, and its length is added. */
export function oneLine(text: string, { charsMax = CHARS_MAX }: { charsMax?: number } = {}): string {
  const start = text.length <= charsMax ? text : `${text.slice(0, charsMax)}… (${text.length} characters)`;
  return start.replaceAll(UNSAFE, (char) => JSON.stringify(char).slice(1, -1).replace(/^[^\\]$/u, escaped));
}

function escaped(char: string): string {
  return `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
