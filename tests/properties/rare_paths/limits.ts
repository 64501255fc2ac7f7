/**
 * Replaces the library's limits through the import map, so that a law can change which values count as large.
 * @module
 */

import * as real from "../../../src/keyed/limits.ts";

export * from "../../../src/keyed/limits.ts";

/** A copy that a law can change. A scope of the import map keeps the original for the default back-off of steps. */
export const RETRY: typeof real.RETRY = { ...real.RETRY };

export let LARGE_LENGTH: number = real.LARGE_LENGTH;

/** Changes `LARGE_LENGTH` until the result is disposed of. */
export function overrideLargeLength(length: number): Disposable {
  LARGE_LENGTH = length;
  return { [Symbol.dispose]: () => void (LARGE_LENGTH = real.LARGE_LENGTH) };
}
