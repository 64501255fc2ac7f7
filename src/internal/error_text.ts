/**
 * Thrown values as text.
 * @module
 */

/** The message of anything that was thrown. Never throws, even if reading the value does. */
export function textOf(error: unknown): string {
  try {
    return String(error instanceof Error ? error.message : error);
  } catch {
    return "(unreadable)";
  }
}
