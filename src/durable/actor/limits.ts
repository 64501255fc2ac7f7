/**
 * The limits and defaults of one durable actor and its commits, with their reasons.
 * @module
 */

/** Characters from which a state is reported as slow: a turn then spends more time on it than on its commit. */
export const LARGE_STATE_LENGTH = 262_144;

/** Events that one turn may store. Their ids are made of the position of the turn and of their number within it. */
export const EVENTS_PER_TURN_MAX = 1_000;

/** Turns per commit. Larger commits add more latency than they save work. */
export const TURNS_PER_COMMIT_MAX = 1_000;

/**
 * Commit time per turn, in ms, below which the disk counts as fast and the next commit starts early. On a slower disk
 * it pays to wait for more turns.
 */
export const QUICK_TURN_MS = 0.01;

/** A commit waits this long for more turns even on the fastest disk, because each commit also costs CPU time. */
export const SHORT_GATHER_MS = 1;

/**
 * A gate remembers how long it has waited, and its quickest commit. Both fade by this factor with each commit, so that
 * it adapts to another load or disk within a few hundred commits.
 */
export const GATHER_DECAY = 0.99;

/** Turns that may wait for the store. Beyond it actors take no more messages, so that their senders wait. */
export const WAITING_TURNS_MAX = 10_000;

/** Characters that may wait for the store, for the same reason. */
export const WAITING_LENGTH_MAX = 67_108_864;

/** Actors that are read from the store at a time: thousands that start at once must not keep commits from it. */
export const RECOVERIES_MAX = 500;

/** Actors that `doSend` starts before its callers wait for their loads. Each takes about 6 KB until then. */
export const TOLD_ACTORS_MAX = 5_000;

/** How many of the quickest commits a throttled gate may have ahead. With fewer than two, batches shrink. */
export const COMMITS_AHEAD_MIN = 2.5;

/** The number of events after which a small state gets a snapshot. */
export const EVENTS_PER_SNAPSHOT_MIN = 100;

/** Events after which a snapshot is due however large the state is, so that a load replays no more. */
export const EVENTS_PER_SNAPSHOT_MAX = 10_000;

/** Characters of events that an actor keeps for its next audit, unless its state has more. Then they are applied. */
export const AUDITED_LENGTH_MAX = 65_536;

/** Rows that a turn may set and still have them searched for shared objects, which doubles their cost. */
export const AUDITED_ROWS_MAX = 8;

/**
 * Characters of a changed state, or of changed rows, that every turn searches for getters and symbols. In a larger
 * state it searches only the new objects.
 */
export const SCANNED_LENGTH_MAX = 1_024;

/** The first turn of each message type searches the whole state and all changed rows, and then one in this many. */
export const TURNS_PER_SEARCH = 100;

/**
 * How many actors `host` creates to learn which initial values vary. A random boolean goes unnoticed once in 30,000
 * times.
 */
export const SAMPLES = 16;

/** Fields of a new actor's state in which an assignment of the default value is noticed, and stores the actor. */
export const WATCHED_FIELDS_MAX = 100;

/** Answers to idempotency keys that a loaded actor remembers; older ones are looked up in the store. */
export const ANSWERS_REMEMBERED_MAX = 1_000;

/** Characters up to which the text of such an answer stays in memory too. */
export const CACHED_ANSWER_LENGTH_MAX = 2_048;

/** Characters in the name of a timer: enough for an id. It shares an entry of an index with the key of its actor. */
export const TIMER_NAME_LENGTH_MAX = 200;

/** Timers of one actor. All of them are read whenever it is loaded. */
export const TIMERS_PER_ACTOR_MAX = 10_000;

/** Ms that an async handler may take, by default. */
export const HANDLER_TIMEOUT_MS = 30_000;

/** Real ms for which a test's clock stands still before an async handler times out, which may wait for real I/O. */
export const REAL_IO_MS = 1_000;

/** Messages to one actor that wait for its overdue timer, while that waits for an earlier tell. */
export const DEFERRED_MAX = 10_000;

/** Consecutive failed commits with an unknown outcome, after which their turns are refused. */
export const COMMIT_ATTEMPTS_MAX = 3;

/** Bytes of an actor's entry in an index: its indexed values and its key. PostgreSQL indexes about 2,700. */
export const INDEX_ENTRY_BYTES_MAX = 2_000;
