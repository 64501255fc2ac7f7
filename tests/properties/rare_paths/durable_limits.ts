/**
 * Replaces the limits of durable actors through the import map, so that a law can change which values count as large.
 * @module
 */

import * as real from "../../../src/durable/limits.ts";

export * from "../../../src/durable/limits.ts";

export let LARGE_LENGTH: number = real.LARGE_LENGTH;

/** Changes `LARGE_LENGTH` until the result is disposed of. */
export function overrideLargeLength(length: number): Disposable {
  LARGE_LENGTH = length;
  return { [Symbol.dispose]: () => void (LARGE_LENGTH = real.LARGE_LENGTH) };
}
