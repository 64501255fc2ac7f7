/**
 * The limits and defaults of sharding with a store, with their reasons.
 * @module
 */

import { HEARTBEAT_MS } from "../../keyed/limits.ts";

/**
 * How many ids of unhandled tells a shard caches. Without a limit, the ids of tells that an operator drops would stay
 * in the cache forever.
 */
export const CACHED_TELL_IDS_MAX = 10_000;

/** How long `caughtUp()` waits without progress before it asks a node whether it has started the projection. */
export const PROJECTION_ABSENT_MS = 5_000;

/** How long after a database restart new shard claims are attributed to that restart: two lease periods. */
export const DATABASE_RESTART_WINDOW_MS = 20_000;

/**
 * The timing of the grace period in a store outage. A node promises for `promiseMs` not to claim another node's shards,
 * which is long enough to survive a few lost requests. After its own recovery, it keeps making such promises for
 * `reconnectMs`, because the nodes do not all reconnect at the same moment.
 */
export const OUTAGE_GRACE = { promiseMs: 4_000, reconnectMs: 5_000 } as const;

/**
 * How many foreign heartbeats under this node's id trigger a report of a duplicate. Fewer may just be delayed ones,
 * from before a restart or from an abandoned connection.
 */
export const DUPLICATE_BEATS_MIN = 3;

/** Heartbeats between two searches for unowned shards while membership is stable. */
export const HEARTBEATS_PER_RECONCILE = 5;

/**
 * The interval between idle checks. A shard that got no message since the last check becomes dormant. Going dormant and
 * waking up cost eight small reads, which is negligible at this interval.
 */
export const DORMANT_AFTER_MS = 30_000;

/** How early a dormant shard wakes for a timer. It is checked once per heartbeat, and must first load its timers. */
export const WAKE_AHEAD_MS: number = 3 * HEARTBEAT_MS;

/** How long a shard move may wait for running steps before it is logged, and counted as stuck. */
export const STUCK_SHARD_MS = 60_000;

/** How long a shard move may wait before a warning is logged. A step with the default timeout has ended by then. */
export const STUCK_SHARD_WARNING_MS = 3_600_000;

/** The delay between noticing an expired lease and aborting async handlers, so that a stalled node can renew it. */
export const HANDLER_ABORT_DELAY_MS: number = 2 * HEARTBEAT_MS;

/**
 * How long a shard move waits for the current batches of the shard's projections, while its actors keep running. A
 * batch that takes longer is delivered again by the next owner.
 */
export const PROJECTION_STOP_WAIT_MS = 500;

/** How long a closing node waits for a successor. Its offer and its lease become known within a few round trips. */
export const SUCCESSOR_WAIT_MS = 1_000;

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
 * Only the duration of the lending node's commits is measured.
 */
export const LOAN_WAIT = { minMs: 200, perWorkflowMs: 5, commits: 40 } as const;

/**
 * A job of a queue waits `waitMs` for a permit before other workers are asked to take it, each for at most `timeoutMs`.
 * If none does, they are asked again after the backoff `retry`. A worker keeps an invited job's permit for `arrivalMs`.
 */
export const JOB_LOANS = { waitMs: 5, timeoutMs: 1_000, arrivalMs: 50, retry: { minMs: 10, maxMs: 500 } } as const;

/** How many nodes are offered waiting work per poll. One borrower is often enough, however large the cluster is. */
export const LOAN_OFFERS_MAX = 4;

/** The delay before an unanswered offer of work is sent to a node again, since messages can be lost. */
export const LOAN_OFFER_RESEND_MS = 30_000;

/** How long a borrower reserves its free permits for the reply to its request, and then for the borrowed steps. */
export const LOAN_ARRIVAL_MS = 1_000;
