/**
 * The limits and defaults of feeds, with their reasons.
 * @module
 */

/** How long an owner keeps pushing an actor's changes to a follower without a renewal. Two renewals may be lost. */
export const FOLLOW_LEASE_MS = 15_000;

/** The maximum number of actors in one lease request. Handling that many takes about 1 ms. */
export const LEASE_KEYS_MAX = 1_000;

/** The total length of keys and presence values at which a lease request or its reply is cut short. */
export const LEASE_LENGTH_MAX = 1_048_576;

/** How many event pages a node reads concurrently per shard, so that followers do not saturate its connections. */
export const FOLLOW_READS_MAX = 16;

/** Bounds the backward search for the `last` matching events, so that the owner replies within `FOLLOW_RENEW_MS`. */
export const LAST_SEARCH_MAX = { events: 10_000, length: 16_777_216 } as const;

/** The maximum length of an actor's events in one push. Followers read larger ones from the store. */
export const PUSH_LENGTH_MAX = 262_144;

/** The maximum length of an actor's published values in one push. Beyond it, subscribers get a reset. */
export const PUBLISHED_LENGTH_MAX = 262_144;

/** The maximum length of the published values buffered for a slow subscriber. Beyond it, a reset replaces them. */
export const UNREAD_LENGTH_MAX = 1_048_576;

/** The delay before a push is retried on a full connection. */
export const PUSH_RETRY_MS = 50;

/** The length in characters at which a batch of events ends. A stalled reader keeps one batch in memory. */
export const BATCH_LENGTH_MAX = 262_144;

/** How many recent events a node caches per actor. Readers that are further behind read from the store. */
export const FOLLOW_CACHE_ROWS_MAX = 1_024;

/** The maximum size of a node's event cache, in characters. */
export const FOLLOW_CACHE_LENGTH_MAX = 67_108_864;

/** The maximum size of an event that is sent to a follower on another node. It must fit into one frame. */
export const FOLLOWED_EVENT_BYTES_MAX = 15_000_000;

/** How long nodes have to report their presence entries to a new owner, before unreported entries are removed. */
export const PRESENCE_GRACE_MS = 1_000;
