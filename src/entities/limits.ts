/**
 * The limits and defaults of hosting and closing, with their reasons.
 * @module
 */

/** The default size of the row cache in characters, including the overhead per row. */
export const CACHE_LENGTH = 67_108_864;

/**
 * How many schedules per kind get a time series in the metrics. Each of these schedules is loaded whenever the metrics
 * are collected.
 */
export const SCHEDULES_MEASURED_MAX = 20;
