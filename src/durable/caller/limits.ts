/**
 * The limits and defaults of a `Caller`, with their reasons.
 * @module
 */

/** The pauses between the reads of a `Caller` that waits for a result. */
export const RESULT_POLL = { minMs: 25, maxMs: 1_000 } as const;
