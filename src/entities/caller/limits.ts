/**
 * The limits and defaults of a `Caller`, with their reasons.
 * @module
 */

/** The backoff with which a `Caller` polls the store for a workflow's result. */
export const RESULT_POLL = { minMs: 25, maxMs: 1_000 } as const;
