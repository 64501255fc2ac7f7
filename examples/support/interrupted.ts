/**
 * Lets the example servers wait for Ctrl-C.
 *
 * @module
 */

import process from "node:process";

/** Resolves with the first Ctrl-C from now on; a second one ends the process at once, as usual. */
export function interrupted(): Promise<void> {
  return new Promise((resolve) => process.once("SIGINT", () => resolve()));
}
