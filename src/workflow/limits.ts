/**
 * The limits and defaults of workflows, with their reasons.
 * @module
 */

import type { Backoff } from "../base/waiting/backoff.ts";

/** The default timeout of a step's attempt. An unresponsive service must not block a workflow forever. */
export const STEP_TIMEOUT_MS = 3_600_000;

/** The default timeout of a `transaction` step. It is short, because the step holds a connection and locks. */
export const TRANSACTION_TIMEOUT_MS = 60_000;

/** The backoff for writing the commit record of a `transaction` step while an aborted attempt still holds it. */
export const COMMIT_RECORD_RETRY: Backoff = { minMs: 20, maxMs: 1_000 };

/** The longest pauses before a `transaction` step is repeated within one attempt, after a conflict with another. */
export const CONFLICT_RETRY: Backoff = { minMs: 20, maxMs: 1_000 };

/**
 * For how long one attempt of a `transaction` step keeps repeating its transaction after conflicts. If half of the
 * step's `timeout` is shorter, that applies instead.
 */
export const CONFLICT_RETRY_WINDOW_MS = 10_000;

/** How long `terminate` waits for open transactions to close, and the interval at which closing is retried. */
export const TRANSACTION_CLOSE_WAIT_MS = 2_000;

/**
 * The longest real time for which a `transaction` step freezes a test's virtual clock. The limit prevents a deadlock if
 * the transaction is itself waiting for the test.
 */
export const TRANSACTION_IO_MS = 5_000;

/** The longest backoff kept only in memory. A longer one is stored, so it survives crashes and needs no memory. */
export const IN_MEMORY_BACKOFF_MAX_MS = 60_000;

/** How long a workflow stays loaded at the start of a stored backoff, so that `skip` finds its step. */
export const BACKOFF_UNLOAD_DELAY_MS = 1_000;

/** The maximum number of (actor, message type) pairs in a step that calls `save()`, which stores a count for each. */
export const SAVED_COUNTS_MAX = 1_000;

/** The maximum size, in characters, of the custom value that a workflow shows in every status. */
export const SHOWN_LENGTH_MAX = 16_384;

/** The maximum number of tags per workflow. Each tag is an index row. */
export const TAGS_MAX = 32;

/** The maximum length of a tag's name, which shares an index entry with the tag's value and the workflow's key. */
export const TAG_NAME_LENGTH_MAX = 64;

/** The maximum length of a tag's value: enough for an id or an email address. */
export const TAG_VALUE_LENGTH_MAX = 256;

/** The most workflows of a kind whose code runs between two yields to the event loop. They take about 1 ms in all. */
export const REPLAYS_MAX = 32;

/**
 * The maximum number of `sleep` and `receive` calls between two `again()` calls. A workflow that was unloaded during a
 * wait replays its whole history, so an unbounded loop would keep getting slower.
 */
export const WAITS_MAX = 10_000;

/** The most concurrent `map` and `race` branches in a workflow. With their steps, they fit into a 256 MB heap. */
export const BRANCHES_MAX = 50_000;

/** How many calls rejected after a cancellation or return `history()` shows: enough to find each missing `shield`. */
export const LATE_CALLS_KEPT = 100;

/**
 * From this number of history entries on, a waiting workflow keeps its suspended code in memory. A shorter history is
 * cheap enough to replay after each wait.
 */
export const RETAINED_RUN_ENTRIES_MIN = 32;

/** The number of pending commands of a workflow from which an index is cheaper than a search. */
export const INDEXED_COMMANDS_MIN = 32;

/** The maximum size, in characters, of an error's fields and causes, which are stored with each failed attempt. */
export const ERROR_FIELDS_LENGTH_MAX = 8_192;

/** The most distinct errors that a history keeps for a step, and for its undo. A step may fail for weeks. */
export const FAILURES_KEPT_MAX = 5;

/** The minimum `keep`, in ms, so that a caller that waits for the result can still read it. */
export const KEEP_MIN_MS = 1_000;

/** How long a finished workflow's history is retained: 30 days. Its key and its result are kept beyond that. */
export const HISTORY_KEPT_MS = 2_592_000_000;

/** How long messages and cancellations for an unstarted workflow are retained, counted from the latest one. */
export const UNSTARTED_RETENTION_MS = 86_400_000;

/** The tolerated clock skew between nodes, as when a cancellation arrives before the start that it refers to. */
export const CLOCK_SKEW_MS = 1_000;

/** The number of failed attempts from which a step's failures are reported. Earlier ones are ordinary retries. */
export const REPORTED_ATTEMPTS_MIN = 3;

/** How many times a step is resumed after a crash before it is suspected of causing the crashes. */
export const RESTARTS_BEFORE_QUARANTINE = 2;

/** How long a step suspected of crashes initially runs apart from other suspects. It quadruples with each restart. */
export const QUARANTINE_MIN_MS = 1_000;

/** The number of consecutive process crashes during a step's quarantine after which the step is put on hold. */
export const CRASHES_MAX = 4;

/**
 * How many starts of one kind a process may have in flight, which is about what one commit can store. Other calls have
 * a separate limit of the same size. Further calls wait.
 */
export const WORKFLOW_CALLS_MAX = 1_000;

/**
 * The adaptive limit on the total length, in characters, of the large starts or messages that a process has in flight
 * to one node. The limit begins at `first`, which is about what one commit can store, and stays between `least` and
 * `most`. It grows while calls take less than `slowMs`, which is short enough that twice the load still does not time
 * out.
 */
export const LARGE_CALL_LIMITS = { least: 1_048_576, first: 2_097_152, most: 16_777_216, slowMs: 2_000 } as const;

/** How long a backlog of workflow calls counts as a burst, during which no call is rejected for the backlog's size. */
export const CALLS_BURST_MS = 30_000;

/** How many workflow calls may be queued after `CALLS_BURST_MS`. Each keeps its input in memory. */
export const WAITING_CALL_LIMITS: Readonly<Record<"most" | "inFullHeap", number>> = {
  most: Infinity,
  inFullHeap: 10_000,
};

/** The most `result` and `ask` calls that wait on remote nodes: a quarter of a connection's capacity. */
export const REMOTE_WAITS_MAX = 1_024;

/** The polling intervals of the `result` and `ask` calls that exceed `REMOTE_WAITS_MAX`. */
export const RESULT_POLL_BACKOFF: Backoff = { minMs: 50, maxMs: 1_000 };

/** The maximum number of concurrent polls for workflow results and replies. */
export const POLLS_MAX = 64;

/** The maximum number of unreceived messages per workflow. More indicates a bug in the sender. */
export const INBOX_MAX = 1_000;

/** Suspended workflows per kind that are remembered for the observer: about as many as a person reads. */
export const WAITING_SHOWN_MAX = 100;

/** The minimum interval between store queries for waiting workflows to display. Each query loads their journals. */
export const WAITING_LOAD_INTERVAL_MS = 10_000;

/** The maximum number of steps, and of further errors of those, in a workflow's row of the `run` table. */
export const RUN_ERRORS_MAX = 10;

/** The length to which a step's name is truncated in the `run` table, whose indexes limit the size of a tag. */
export const RUN_STEP_LENGTH_MAX = 100;

/** Above this many pending commands, a workflow's row keeps only the latest error, to avoid a scan per failure. */
export const RUN_ERRORS_PENDING_MAX = 1_000;

/** The page size for listing workflows. Each workflow may have 10,000 characters of tags. */
export const LISTED_RUNS_MAX = 250;

/** The page size for counting workflows. Scanning one page blocks the store for a few ms. */
export const COUNTED_RUNS_PER_PAGE = 10_000;

/** How long a workflow start may take to reach an ordered queue: enough for another node to take its shard over. */
export const QUEUE_JOIN_MS = 15_000;

/**
 * For how long the starts of a kind in a shard read their keys first, after one has assumed wrongly that its key is
 * unused. That mistake costs the shard a commit, and a program that repeats one start tends to repeat many.
 */
export const USED_KEY_PAUSE_MS = 10_000;

/** How many journals of waiting jobs of one kind stay in memory: about as many as one commit starts. */
export const LOADED_JOBS_MAX = 1_000;

/**
 * For how many of the jobs that it inherits a shard stores the grant before the code runs. A job that has killed the
 * previous process is at the front of its queue.
 */
export const GUARDED_GRANTS_MAX = 20;

/** The maximum count and total characters of the failed runs kept for a key. Each rerun stores them again. */
export const FAILED_RUN_LIMITS = { most: 10, length: 1_048_576 } as const;

/** How many times a job may regain its original queue position. A polling job would otherwise starve later ones. */
export const QUEUE_POSITION_REUSES_MAX = 10;

/**
 * The default `maxSteps`, which keeps thousands of workflows that wake together from overloading a service. With a
 * queue, it bounds the fan-outs, and also the jobs of each worker if the queue sets no limit or rate.
 */
export const STEPS_MAX = 100;

/**
 * How many retries of one workflow, beyond `maxSteps`, may wait for a permit or the store: one commit's worth. The
 * others wait in a queue, where they need almost no memory.
 */
export const EXTRA_CONCURRENT_RETRIES_MAX = 1_000;

/** How many workflows of a kind may wait in memory, at 10 KB or more each. Further ones are parked. */
export const WAITING_RUN_LIMITS = { most: 5_000, inFullHeap: 200 } as const;

/** How many parked workflows of a kind are reloaded beyond `maxSteps`: enough to saturate permits and commits. */
export const SPARE_CACHE_SLOTS = { most: 1_000, inFullHeap: 100 } as const;

/**
 * How many attempts a reloaded workflow may make before it can be parked again. Without this limit, workflows that
 * never end would keep all cache slots.
 */
export const CACHE_SLOT_ATTEMPTS_MAX = 20;

/**
 * How much more time failed retries may consume than other attempts before new jobs take priority. Without this
 * allowance, a few quick failures at the start of a backlog would let all new jobs start.
 */
export const RETRY_CREDIT_MS = 10_000;

/**
 * After `failures` consecutive step failures, a worker stops borrowing shards for as long as it has been failing,
 * within these bounds. A broken worker fails fast, so it always appears to have spare capacity.
 */
export const BORROWING_PAUSE = { failures: 3, minMs: 2_000, maxMs: 600_000 } as const;

/**
 * A job stays on its worker through waits of up to `waitMs` each, and `totalMs` in all. Longer waits would prevent work
 * stealing. A shard tracks only the latest `jobsMax` such jobs, since one is enough to keep it in place.
 */
export const STICKY_JOB_LIMITS = { waitMs: 60_000, totalMs: 300_000, jobsMax: 1_000 } as const;

/** The longest history that is parked while it waits for a permit or a retry. Longer ones are costly to replay. */
export const PARKED_ENTRIES_MAX = 1_000;

/** How long a shard that is about to move blocks new steps, to see whether the running ones finish quickly. */
export const STEP_PAUSE_MS = 1_000;

/**
 * The number and interval of checks after which a draining shard releases its jobs' queue slots. The total slightly
 * exceeds {@linkcode STEP_PAUSE_MS}, so jobs keep their slots through an ordinary move.
 */
export const SHARD_DRAIN = { checkMs: 400, checks: 3 } as const;

/**
 * A shard that is about to move waits for a moment in which no step runs. In this many rounds, it blocks only the steps
 * that have the same name as its slow ones. In later rounds it blocks all steps.
 */
export const SELECTIVE_PAUSE_ROUNDS = 4;

/** The window in which a step's output chunks are batched into one event: too short for a person to notice. */
export const OUTPUT_FLUSH_MS = 50;

/** The most characters of step output that are buffered for the store. Beyond that, the step's writes wait. */
export const OUTPUT_BUFFER_LENGTH = 131_072;

/** The attempts to send a step's output before the step fails: enough to outlast a failover from a silent node. */
export const OUTPUT_ATTEMPTS_MAX = 20;

/** How long a finished workflow's output is retained: a day, for browsers that reconnect. */
export const OUTPUT_KEPT_MS = 86_400_000;

/**
 * How often the shard of a lent job visits its borrower, and how long it waits for a reply. Without a visit for
 * `trustedMs`, the borrower begins no step, because it may have missed a cancellation.
 */
export const LOAN_VISITS = { everyMs: 1_000, timeoutMs: 5_000, trustedMs: 2_500 } as const;

/** The backoff with which a borrower resends a request to the job's journal. */
export const LOAN_RESEND = { minMs: 50, maxMs: 1_000 } as const;

/** The most characters that a borrower appends to a history at once. At three bytes each, they fit into a frame. */
export const LOAN_ENTRIES_LENGTH_MAX = 4_194_304;

/** How many of its unused invitations a process remembers for each kind, and the most that it issues at a time. */
export const LOAN_INVITATIONS_MAX = 1_000;

/** The longest `delay`: ten years. A larger value is probably a Unix timestamp, and the workflow would never run. */
export const DELAY_MAX_MS: number = 3_653 * 86_400_000;

/** The length to which an undone workflow's error is truncated in the `run` table. The journal keeps all of it. */
export const RUN_ERROR_LENGTH_MAX = 1_000;

/** How much of that length is taken from the end of the error, where a long one often has its reason. */
export const RUN_ERROR_END_LENGTH = 200;

/** How long metrics collection waits for queues and schedules: well within the timeout of a scrape. */
export const METRICS_WAIT_MS = 2_000;

/** How many steps a job of a queue without `maxSteps` runs without a shared permit: enough for a race or a pipe. */
export const OWN_PERMITS = 10;
