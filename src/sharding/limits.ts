/**
 * The limits and defaults of sharding, with their reasons.
 * @module
 */

import { HEARTBEAT_MS } from "../keyed/limits.ts";

/**
 * How many ids of unhandled tells a shard caches. Without a limit, the ids of tells that an operator drops would stay
 * in the cache forever.
 */
export const CACHED_TELL_IDS_MAX = 10_000;

/** How long `caughtUp()` waits without progress before it asks a node whether it has started the projection. */
export const PROJECTION_ABSENT_MS = 5_000;

/** How long after a database restart new shard claims are attributed to that restart: two lease periods. */
export const DATABASE_RESTART_WINDOW_MS = 20_000;

/** The maximum number of requests in flight on the connection to another node. */
export const REMOTE_ASKS_MAX = 4_096;

/**
 * The timing of the grace period in a store outage. A node promises for `promiseMs` not to claim another node's shards,
 * which is long enough to survive a few lost requests. After its own recovery, it keeps making such promises for
 * `reconnectMs`, because the nodes do not all reconnect at the same moment.
 */
export const OUTAGE_GRACE = { promiseMs: 4_000, reconnectMs: 5_000 } as const;

/** How long membership must be stable before shards move, because a deployment changes it repeatedly. */
export const STABLE_MEMBERSHIP_MS = 5_000;

/** The fraction of a kind's shards that a node moves concurrently, while the others keep running. */
export const CONCURRENT_MOVES_SHARE = 0.1;

/**
 * How many foreign heartbeats under this node's id trigger a report of a duplicate. Fewer may just be delayed ones,
 * from before a restart or from an abandoned connection.
 */
export const DUPLICATE_BEATS_MIN = 3;

/** Heartbeats between two searches for unowned shards while membership is stable. */
export const HEARTBEATS_PER_RECONCILE = 5;

/**
 * The concurrency limit for background claims, and for releases of dormant shards. The store batches them. The claims
 * and reads of user calls queue behind these operations, and one call may need several in a row.
 */
export const BACKGROUND_MOVES_MAX = 200;

/**
 * The interval between idle checks. A shard that got no message since the last check becomes dormant. Going dormant and
 * waking up cost eight small reads, which is negligible at this interval.
 */
export const DORMANT_AFTER_MS = 30_000;

/** How early a dormant shard wakes for a timer. It is checked once per heartbeat, and must first load its timers. */
export const WAKE_AHEAD_MS: number = 3 * HEARTBEAT_MS;

/** The delay before a claim is retried if the shard's owner or the store does not respond. */
export const CLAIM_RETRY_MS = 500;

/** The maximum number of messages buffered for a moving shard. Further sends fail as with a full mailbox. */
export const SHARD_BUFFER_LENGTH_MAX = 10_000;

/**
 * A tell that would deadlock a shard move is left in the shard buffer, and its sender continues without waiting; see
 * `routing/move_waits.ts`. This is allowed up to this buffer length, which leaves capacity for other senders.
 */
export const RELEASED_TELLS_MAX: number = SHARD_BUFFER_LENGTH_MAX / 2;

/** How long a shard move may wait for running steps before it is logged, and counted as stuck. */
export const STUCK_SHARD_MS = 60_000;

/** How long a shard move may wait before a warning is logged. A step with the default timeout has ended by then. */
export const STUCK_SHARD_WARNING_MS = 3_600_000;

/** The delay between noticing an expired lease and aborting async handlers, so that a stalled node can renew it. */
export const HANDLER_ABORT_DELAY_MS: number = 2 * HEARTBEAT_MS;

/**
 * How long a shard's new owner delays new messages while the previous owner forwards older ones. The wait is bounded,
 * because the previous owner may die before it has finished.
 */
export const FORWARDED_WAIT_MS = 4_000;

/**
 * How long a shard move waits for the current batches of the shard's projections, while its actors keep running. A
 * batch that takes longer is delivered again by the next owner.
 */
export const PROJECTION_STOP_WAIT_MS = 500;

/** The maximum number of unacknowledged `trySend` messages to a remote shard. Further calls return `"full"`. */
export const PENDING_TRY_SENDS_MAX = 1_000;

/**
 * Limits the replies that a node retains in case another node resends a call to an in-memory actor; see
 * `routing/received_calls.ts`. Replies are kept in two generations, so their total size is between one and two times
 * `allRepliesLength`.
 */
export const RETAINED_REPLY_LIMITS = {
  /**
   * In characters: the longest retained reply, the total of all replies, and the overhead that is counted per reply.
   */
  replyLength: 65_536,
  allRepliesLength: 2_000_000,
  entryLength: 100,
} as const;

/** How long to wait for messages in flight after a shard move or at close, in case the receiving node hangs. */
export const IN_FLIGHT_WAIT_MS = 1_000;

/**
 * How often the nodes of an in-memory kind poll each other during a move. The interval is below one second, because a
 * `close()` that is past its deadline must see progress every second.
 */
export const PERIOD_POLL_MS = 500;

/** Shards per kind in a cluster without a store. They cost nothing until they are used. */
export const SHARDS_IN_MEMORY = 256;

/** How many batches of one projection a cluster node handles concurrently: too few to exhaust a shared pool. */
export const PROJECTION_BATCHES_MAX = 4;

/** The polling interval for work stealing. A node borrows work only if it has a free permit at two polls in a row. */
export const LOAN_POLL_MS = 50;

/**
 * How long a shard's steps must have waited before the shard is lent to another node: `minMs`, plus `perWorkflowMs` for
 * each workflow, which the borrower has to replay. A move takes about a fifth of that time, so moves stay a small
 * overhead, however short the jobs are.
 *
 * If the worker has had no free permit for the duration of `commits` commits, the wait counts from when it became full.
 * That duration is about five moves, so with a distant store, a job is not moved when it could soon run where it is.
 * Only the duration of the lender's commits is measured.
 */
export const LOAN_WAIT = { minMs: 200, perWorkflowMs: 5, commits: 40 } as const;

/** How many nodes are offered waiting work per poll. One borrower is often enough, however large the cluster is. */
export const LOAN_OFFERS_MAX = 4;

/** The delay before an unanswered offer of work is sent to a node again, since messages can be lost. */
export const LOAN_OFFER_RESEND_MS = 30_000;

/** How long a borrower reserves its free permits for the lender's reply, and then for the borrowed steps. */
export const LOAN_ARRIVAL_MS = 1_000;
