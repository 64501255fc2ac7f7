/**
 * Converts arbitrary values to display strings of limited length.
 * @module
 */

import { keepDistinct, keepStart, textOf } from "../actor/spi.ts";
import { ERROR_CHARS_MAX, NAME_CHARS_MAX } from "./limits.ts";

/** What was thrown, as text. */
export function errorText(error: unknown): string {
  try {
    const text = String(error);
    return keepStart(text === "[object Object]" ? textOf(error) : text, ERROR_CHARS_MAX);
  } catch {
    // Any value can be thrown, including one that cannot be converted to a string.
    return "(the thrown value cannot be shown)";
  }
}

/** Truncates a name, keeping its start. */
export function nameText(name: unknown): string {
  // A class can override its static `name` with any value.
  return keepStart(typeof name === "string" ? name : typeof name, NAME_CHARS_MAX);
}

/** Shortens an id or a unique name, keeping different ones distinct. */
export function idText(id: string): string {
  return keepDistinct(id, NAME_CHARS_MAX);
}
