/**
 * The limits and defaults of collections, with their reasons.
 * @module
 */

/** The maximum number of rows in one `range` or `getMany` call. */
export const ROWS_PER_READ_MAX = 10_000;

/** The maximum number of rows that one turn may write. Such a commit delays others for a second or two. */
export const ROWS_PER_TURN_MAX = 100_000;

/** The maximum characters of keys and values that one turn may write, and likewise read. All stay in memory. */
export const TURN_ROWS_LENGTH_MAX = 33_554_432;

/** The maximum number of times that one turn may load rows. Reaching it takes about a second. */
export const ROW_LOADS_PER_TURN_MAX = 1_000;

/** The maximum rows read by all discarded invocations of one turn's handler. Reaching it takes about a second. */
export const REREAD_ROWS_MAX = 2_000_000;

/** After this many reruns without progress, a handler is assumed to read random keys, and its turn fails. */
export const RERUNS_WITHOUT_PROGRESS_MAX = 20;

/**
 * How many times a cache miss throws in one invocation of a handler. A handler that keeps catching the error then gets
 * empty results.
 */
export const CACHE_MISS_THROWS_MAX = 1_000;

/** The number of rows to read ahead after a range, for actors that consume a collection one row per message. */
export const READ_AHEAD_ROWS = 16;

/** The read-ahead limit: how many characters a turn may load beyond those that its handler has read. */
export const READ_AHEAD_LENGTH_MAX = 4_194_304;

/** The maximum number of turns that load rows concurrently. */
export const LOADING_TURNS_MAX = 256;

/** The number of characters that a turn may load before it counts towards {@linkcode LARGE_LOADING_TURNS_MAX}. */
export const SMALL_LOAD_LENGTH = 65_536;

/** The maximum number of concurrent turns that load more than {@linkcode SMALL_LOAD_LENGTH}, to bound memory. */
export const LARGE_LOADING_TURNS_MAX = 4;

/** Once running async handlers hold this many characters of rows, only one at a time may load more. */
export const ASYNC_ROWS_LENGTH_MAX = 33_554_432;

/** The maximum size of one actor's row cache in characters, so that a large actor does not evict all others. */
export const ACTOR_CACHE_LENGTH_MAX = 4_194_304;

/**
 * The maximum characters of rows that a kind retains after async turns, to detect late mutations. The latest turn's
 * rows are always retained. They do not count towards the row cache's budget, and the check encodes them again.
 */
export const RECENT_ROWS_LENGTH_MAX = 4_194_304;
