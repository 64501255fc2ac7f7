/**
 * The limits and defaults of following, with their reasons.
 * @module
 */

/** Ms for which an owner pushes the changes of an actor to a node that follows it. Two renewals may be lost. */
export const FOLLOW_LEASE_MS = 15_000;

/** Actors whose leases one request renews. Handling them takes about 1 ms. */
export const LEASE_KEYS_MAX = 1_000;

/** Characters of keys and presence values after which such a request, or its reply, ends earlier. */
export const LEASE_LENGTH_MAX = 1_048_576;

/** Pages that a node reads at a time for the followers of one shard, so that they leave room on its connections. */
export const FOLLOW_READS_MAX = 16;

/** How far back `last` looks for events of some types, so that the owner answers within `FOLLOW_RENEW_MS`. */
export const LAST_SEARCH_MAX = { events: 10_000, length: 16_777_216 } as const;

/** Characters of an actor's events that go with one push. Followers read larger ones from the store. */
export const PUSH_LENGTH_MAX = 262_144;

/** Characters of an actor's published values that go with one push. Beyond them, subscribers get a reset. */
export const PUBLISHED_LENGTH_MAX = 262_144;

/** Characters of published values that wait for one slow subscriber, before a reset replaces them. */
export const UNREAD_LENGTH_MAX = 1_048_576;

/** Ms after which a push is retried if the connection had no room. */
export const PUSH_RETRY_MS = 50;

/** Characters after which a batch of events ends. A reader that stalls holds one batch. */
export const BATCH_LENGTH_MAX = 262_144;

/** The latest events of an actor that a node keeps for its readers. Slower readers read from the store. */
export const FOLLOW_CACHE_ROWS_MAX = 1_024;

/** Characters of events that a node keeps for all of its readers. */
export const FOLLOW_CACHE_LENGTH_MAX = 67_108_864;

/** Bytes of an event on its way to a follower on another node: what fits into a frame. */
export const FOLLOWED_EVENT_BYTES_MAX = 15_000_000;

/** Ms that nodes have to tell a new owner who is present, before the others count as gone. */
export const PRESENCE_GRACE_MS = 1_000;
