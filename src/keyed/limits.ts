/**
 * The limits and defaults that several folders share, with their reasons. The others are in their folder's `limits.ts`.
 * @module
 */

import type { Backoff } from "../base/waiting/backoff.ts";

/** The maximum length of a kind's name, which is stored in every row. */
export const KIND_LENGTH_MAX = 100;

/** The maximum length of a key: enough for an address or a URL, while database indexes stay small. */
export const KEY_LENGTH_MAX = 1_000;

/** The maximum JSON length of a state, event, message or reply. Put larger data in a file, and store its name. */
export const VALUE_LENGTH_MAX = 16_777_216;

export const COLLECTION_NAME_LENGTH_MAX = 50;

/** The maximum JSON length of a row's value, so that a read of many rows stays small. */
export const ROW_LENGTH_MAX = 1_048_576;

/** After this many loads in one turn, a handler is reported as reading one row at a time, and rows are prefetched. */
export const LOADS_BEFORE_WARNING = 10;

/**
 * The length from which an actor, call or tell counts towards a memory limit. Smaller ones are limited only by count.
 */
export const LARGE_LENGTH = 8_192;

/** The maximum number of characters in one commit, unless a single turn is larger. */
export const COMMIT_LENGTH_MAX = 2_097_152;

/** The number of rows per read, small enough to block neither the store nor the event loop. */
export const PAGE_ROWS = 1_000;

/** The length at which a page is cut short, since `PAGE_ROWS` large rows might not fit into a string or memory. */
export const PAGE_LENGTH = 1_048_576;

/** The thresholds for load shedding, as fractions of an ask's timeout. */
export const OVERLOAD = {
  /** If an ask has queued for this fraction of its timeout and then times out, that counts as overload. */
  blamedWait: 0.5,
  /** The queueing time allowed under sustained overload. The rest is left for the work, or for returning the error. */
  allowedWait: 0.2,
  /**
   * The fraction that counts as the whole timeout. It is below 1, because an ask from another node arrives with
   * slightly less than its caller's timeout.
   */
  nearly: 0.95,
  /** How far the allowed queueing time may drop between two turns, for each ask whose work was wasted. */
  stepPerWaste: 0.01,
  /** The time allowed for pending turns to commit while asks are throttled. It is estimated, so it has a margin. */
  storing: 0.3,
  /** How much `storing` grows with each timeout's length that passes without an ask timing out at the commit gate. */
  storingGrowth: 0.02,
} as const;

/** How many replies or deliveries are processed before yielding to the event loop. They take a few milliseconds. */
export const ROWS_PER_MACROTASK = 50;

/**
 * The length up to which an event-sourced state counts as small. Such a state is so cheap to encode that it is audited
 * after every load, and gets a snapshot whenever an event adds a field.
 */
export const SMALL_STATE_LENGTH = 4_096;

/** The default time without a message after which an actor is unloaded. */
export const IDLE_TIMEOUT_MS = 120_000;

/** How long an idempotency record is retained. Clients are expected to retry within a day. */
export const IDEMPOTENCY_RETENTION_MS = 86_400_000;

/** The longest `delay`: ten years. A larger value is probably a Unix timestamp, and the workflow would never run. */
export const DELAY_MAX_MS: number = 3_653 * 86_400_000;

/**
 * How long an actor keeps its reply to a workflow step for deduplication: ten years, since a retry can follow any
 * downtime. Replies are normally deleted when the step's result is stored, or else by `store/ended_steps.ts`.
 */
export const STEP_IDEMPOTENCY_RETENTION_MS = 315_360_000_000;

/** The maximum number of timers and actor-to-actor messages that are delivered concurrently. */
export const DELIVERIES_MAX = 1_000;

/** How long a program may take to host a kind before the kind's pending timers and tells are reported. */
export const HOSTING_GRACE_MS = 5_000;

/** The backoff of a failed delivery, step or projection. */
export const RETRY: Backoff = { minMs: 1_000, maxMs: 60_000 };

/** The timeout after which a message between actors on different nodes is retried. */
export const DELIVERY_TIMEOUT_MS = 30_000;

/** The interval between purges of expired idempotency records and obsolete events. */
export const HOUSEKEEPING_MS = 3_600_000;

/** The maximum length of a workflow's input, message, step result or result. One history holds many of them. */
export const RESULT_LENGTH_MAX = 1_048_576;

/** How long an operator's call waits for a shard's owner: long enough for another node to take the shard over. */
export const OPERATION_TIMEOUT_MS = 30_000;

/** The length to which an undone workflow's error is truncated in the `run` table. The journal keeps all of it. */
export const RUN_ERROR_LENGTH_MAX = 1_000;

/** How long a list query waits by default for the `run` table's backfill: enough for about 100,000 workflows. */
export const INDEX_WAIT_MS = 60_000;

/** The backoff with which a list query polls for the end of a backfill. */
export const INDEX_POLL: Backoff = { minMs: 10, maxMs: 500 };

/** How long metrics collection waits for queues and schedules: well within the timeout of a scrape. */
export const METRICS_WAIT_MS = 2_000;

/**
 * The time without a heartbeat after which a node's shards can be taken over. It exceeds the pauses of a busy process,
 * which would otherwise lose its actors.
 */
export const LEASE_MS = 10_000;

/** The interval at which a node sends its heartbeat to the store, and checks which shards should move. */
export const HEARTBEAT_MS = 1_000;

/** How long a `trySend` message is buffered while its shard has no reachable owner. */
export const TRY_SEND_BUFFER_MS = 5_000;

/**
 * The rules for a blocked event loop. A stall of `minMs` is reported, before it is long enough for the node's lease to
 * expire. For the next `keptMs`, the node gets a grace period if its heartbeats stop: it keeps the shards of the kinds
 * whose steps were running for up to `graceMaxMs` longer. Both periods are bounded, because the node may really be
 * dead.
 */
export const BLOCKED = { minMs: 5_000, keptMs: 3_600_000, graceMaxMs: 600_000 } as const;

/** The renewal interval of a follower's lease, and so the longest delay of an event whose push was lost. */
export const FOLLOW_RENEW_MS = 5_000;

/** The retry backoff of a follower when the followed actor's owner does not respond. */
export const FOLLOW_RETRY: Backoff = { minMs: 50, maxMs: 1_000 };

/** The maximum JSON length of a presence value. It is small because each change is broadcast to all present. */
export const PRESENCE_LENGTH_MAX = 1_024;

/** The maximum number of entries in an actor's presence list. Further entries are only counted. */
export const PRESENCE_ENTRIES_MAX = 1_000;

/** The minimum interval between two broadcasts of an actor's presence list. */
export const PRESENCE_GAP_MS = 100;

/** The interval at which a gateway reports its connected browser tabs to an actor's owner. */
export const TAB_REPORT_MS = 5_000;
