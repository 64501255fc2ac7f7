/**
 * Replaces the library's limits through the import map, so that a law can change how soon work is retried.
 * @module
 */

import * as real from "../../../src/keyed/limits.ts";

export * from "../../../src/keyed/limits.ts";

/** A copy that a law can change. A scope of the import map keeps the original for the default back-off of steps. */
export const RETRY: typeof real.RETRY = { ...real.RETRY };
