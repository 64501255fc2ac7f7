/**
 * The limits and defaults of indexes, with their reasons.
 * @module
 */

/** Actors that a shard remembers because they cannot be indexed. Once they are repaired, it searches for more. */
export const ENTRY_ERRORS_MAX = 1_000;

/** How often the build of an index logs its progress. A shorter one logs nothing. */
export const BUILD_REPORT_MS = 10_000;
