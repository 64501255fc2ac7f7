/**
 * The limits and defaults of collections, with their reasons.
 * @module
 */

/** Rows of one `range` or `getMany`. */
export const ROWS_PER_READ_MAX = 10_000;

/** Rows that one turn may write. Such a commit takes a second or two, and delays the others. */
export const ROWS_PER_TURN_MAX = 100_000;

/** Characters of keys and values that one turn may write, and that it may read. All of them are in memory at once. */
export const ROWS_LENGTH_MAX = 33_554_432;

/**
 * How many times one turn may load rows, and how many rows its discarded runs may read in total. Reaching either limit
 * takes about a second.
 */
export const LOADS_MAX = 1_000;

/** See {@linkcode LOADS_MAX}. */
export const REREAD_ROWS_MAX = 2_000_000;

/** Reruns of a handler without progress after which it is assumed to read random keys. */
export const UNSETTLED_RUNS_MAX = 20;

/**
 * How many times one run is interrupted for a missing row. A handler that keeps catching the error then gets empty
 * results.
 */
export const STOPS_MAX = 1_000;

/** Rows beyond a range that are loaded with it, for an actor that works through a collection a row per message. */
export const READ_AHEAD_ROWS = 16;

/** Characters that a turn may load beyond those that its handler has read. */
export const READ_AHEAD_LENGTH_MAX = 4_194_304;

/** Turns that load rows at a time. */
export const LOADINGS_MAX = 256;

/** Characters that each of them may load, and how many may go beyond that at a time. So their memory is bounded. */
export const SMALL_LOAD_LENGTH = 65_536;

/** See {@linkcode SMALL_LOAD_LENGTH}. */
export const LARGE_LOADINGS_MAX = 4;

/** Characters of rows that running async handlers have loaded. Beyond that, one of them at a time loads more. */
export const HELD_ROWS_LENGTH_MAX = 33_554_432;

/** Characters of the cached rows of one actor, so that a large one does not displace all others. */
export const ACTOR_CACHE_LENGTH_MAX = 4_194_304;

/**
 * Characters of rows that a kind keeps after async turns, to detect a late change. The rows of its latest turn are kept
 * whatever their size. They do not count towards the row cache's budget, and are encoded a second time.
 */
export const RECENT_ROWS_LENGTH_MAX = 4_194_304;
