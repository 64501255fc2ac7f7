/**
 * The limits and defaults of hosting and closing, with their reasons.
 * @module
 */

/** The default for the characters of all cached rows, with their overhead. */
export const CACHE_LENGTH = 67_108_864;

/** Schedules of a kind that have series in the metrics. Each is loaded whenever those are collected. */
export const SCHEDULES_MEASURED_MAX = 20;
