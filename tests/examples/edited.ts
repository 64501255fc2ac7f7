import { assertStringIncludes } from "@std/assert";

/** Replaces each key of `edits` in a code block with its value. Throws if the page no longer has that text. */
export function edited(code: string, edits: Readonly<Record<string, string>>): string {
  for (const [text, replacement] of Object.entries(edits)) {
    assertStringIncludes(code, text);
    code = code.replace(text, replacement);
  }
  return code;
}
