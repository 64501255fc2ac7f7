/**
 * The limits and defaults of the inbox, with their reasons.
 * @module
 */

/** How a node reads the inbox. While no rows come, it looks once per heartbeat. */
export const INBOX_PACE = {
  /** The pause between looks while rows are coming, and for how long after the last one it stays that short. */
  busyLookMs: 40,
  busyForMs: 10_000,
  /** How long another host of a kind waits before it takes rows that the first host has left. */
  stepInMs: 2_000,
  /** After how long rows that the hosts of their kind do not take are reported: longer than a handler may take. */
  stuckMs: 40_000,
  /** The back-off while the receivers have not caught up. */
  waitForRoom: { minMs: 5, maxMs: 250 },
} as const;
