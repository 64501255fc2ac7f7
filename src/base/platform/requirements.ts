/**
 * Reports the required version on a runtime that is too old. It uses feature detection, so that browsers and other
 * capable runtimes are accepted.
 * @module
 */

/** The oldest versions that are tested. */
export const RUNTIMES = "Deno 2.9, Node.js 26 or Bun 1.5";

/** Throws where the runtime lacks something that every actor needs. */
export function checkRuntime(): void {
  if (typeof Promise.withResolvers === "function") return;
  throw new Error(`Cannot load Cinema: this runtime is too old; it needs ${RUNTIMES}, or later`);
}
