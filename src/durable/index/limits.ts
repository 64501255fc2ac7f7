/**
 * The limits and defaults of indexes, with their reasons.
 * @module
 */

/** How many unindexable actors a shard remembers per index. Once these are repaired, it scans for more. */
export const ENTRY_ERRORS_MAX = 1_000;

/** The interval at which an index build logs its progress. A build that finishes sooner logs nothing. */
export const BUILD_REPORT_MS = 10_000;
