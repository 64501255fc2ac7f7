/**
 * The limits and defaults of the inbox, with their reasons.
 * @module
 */

/** The timing of inbox polling. While the inbox is idle, a node polls once per heartbeat. */
export const INBOX_TIMING = {
  /** The polling interval while rows are arriving. It applies until `busyForMs` after the last row. */
  busyPollMs: 40,
  busyForMs: 10_000,
  /** One host of each kind is its primary reader. If rows stay in the inbox this long, the other hosts forward them. */
  stepInMs: 2_000,
  /** How long a hosted kind's rows may stay in the inbox before that is reported: longer than a handler may take. */
  stuckMs: 40_000,
  /** The backoff while the forwarder accepts no rows, because its earlier tells are still being delivered. */
  waitForRoom: { minMs: 5, maxMs: 250 },
} as const;
