/**
 * The limits and defaults of a shard in this process, with their reasons.
 * @module
 */

import { LEASE_MS, TRIED_KEPT_MS } from "../common/limits.ts";

/**
 * With this many actors in a process, further ones are unloaded after {@linkcode CROWDED_IDLE_MS}, so that a million
 * timers that are due at once do not exhaust memory.
 */
export const CROWD = { most: 50_000, inFullHeap: 1_000 } as const;

/** See {@linkcode CROWD}. */
export const CROWDED_IDLE_MS = 1_000;

/** The share of the heap from which memory is low. V8 collects garbage before that while under 60 % is alive. */
export const LOW_MEMORY_SHARE = 0.8;

/**
 * Bytes of the heap's limit for each character of `bulkLength()`, which makes that 8 M in a heap of 256 MB. As text
 * they take 7 % of the heap, and even as empty objects they fit into it.
 */
export const HEAP_BYTES_PER_BULK_CHARACTER = 32;

/** The share of `bulkLength()` that is loaded at a time in low memory. As pairs of numbers it takes 9 % of the heap. */
export const LOW_MEMORY_LOADS_SHARE = 0.25;

/** Busy actors of one size class after which the search for idle ones ends, so that each growth costs little. */
export const BUSY_ACTORS_SKIPPED_MAX = 256;

/** How many of `DELIVERIES_MAX` one actor can take, so that a slow one leaves room. The rest is its surplus. */
export const DELIVERIES_PER_ACTOR = 16;

/** The surplus timers of a shard; further ones count. Their actors have them in memory anyway. */
export const SURPLUS_TIMERS_MAX = 50_000;

/** The share of `RETRIES_MAX` and `RETRIES_LENGTH_MAX` that surplus tells may take; further ones count. */
export const SURPLUS_TELLS_SHARE = 0.5;

/** Timers, or tells of a shard, to one actor beyond which further ones wait: enough for large commits. */
export const QUEUED_DELIVERIES_MAX = 500;

/**
 * Actors that handle timers concurrently: in a process, or with a shared store of each kind. With more, temporary
 * objects live long enough to lengthen the pauses of garbage collection. With fewer, commits get small, and a slow disk
 * limits the rate.
 */
export const TIMERS_MAX = 500;

/** Failed timers of a shard that are retried at a time, so that most of `TIMERS_MAX` is left to the others. */
export const TIMER_RETRIES_AT_A_TIME = 100;

/** Failed timers, and failed tells, that a shard keeps in memory. Further ones are retried once a minute. */
export const RETRIES_MAX = 20_000;

/** Characters of those messages, for the same reason. */
export const RETRIES_LENGTH_MAX = 16_777_216;

/** Ms by which a timer may be late when the wall clock has jumped ahead. Each check wakes an idle process. */
export const TIME_CHECK_MS = 5_000;

/** Ms after which a batch that a projection has not finished is reported: longer than any usual time-out. */
export const PROJECTION_STUCK_MS = 300_000;

/** Held actors that a shard lists among its troubles. A bad deployment may hold millions. */
export const HELD_ACTORS_MAX = 1_000;

/** Actors or journals that are read at a time to fill an index. They leave most of `RECOVERIES_MAX` to callers. */
export const BACKFILLS_MAX = 100;

/**
 * Ms that a durable actor has to store or pass on its messages when its shard moves: time for a commit to fail, and
 * then for the search for the next owner.
 */
export const HANDOVER_MS: number = LEASE_MS + TRIED_KEPT_MS;

/**
 * Ms for which a shard that should move delays new async handlers, in its first attempts to reach a moment with none
 * running. These are below the default timeout of an ask. The last attempt waits until the running handlers end.
 */
export const MOVE_PAUSES_MS: readonly number[] = [1_000, 3_000];

/** Steps that one line of the log names. */
export const NAMED_STEPS_MAX = 5;

/** Errors about the store mention a delay of the event loop from `minMs` on, for `keptMs`, which outlasts a lease. */
export const LATE = { minMs: 1_000, keptMs: 15_000 } as const;

/** The least ms for which a delay of the event loop shows in the figures: the usual interval of exporting metrics. */
export const DELAY_WINDOW_MS = 60_000;

/** Ms between two searches, while a shard holds handlers back, for actors that a running handler waits for. */
export const PAUSE_CHECK_MS = 10;

/**
 * After its timeout, `close` gives up on the store and on other nodes when this many checks in a row have found no
 * progress. A second is several round trips to a distant server, and fits into the grace period of any platform.
 */
export const CLOSE_STALL = { checks: 4, checkMs: 250 } as const;
