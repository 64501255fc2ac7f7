/**
 * The limits and defaults of the stores, with their reasons.
 * @module
 */

/** The maximum characters in an encoded row key. Each takes up to 3 bytes, and PostgreSQL indexes about 2,700. */
export const ROW_KEY_LENGTH_MAX = 512;

/** The maximum bytes of cleared or deleted rows to purge per housekeeping step, so that other work is not blocked. */
export const PURGE_BATCH_BYTES_MAX = 4_194_304;

/** The event ids reserved for each turn: the next power of two above the limit of events per turn. */
export const EVENT_IDS_PER_TURN = 1_024;

/**
 * How many kinds one inbox poll returns besides those that its node hosts. Without a limit, a buggy program that uses a
 * new kind in every row would make each poll read the whole inbox.
 */
export const INBOX_OTHER_KINDS_MAX = 100;

/**
 * How long after a step's timeout the database server ends the step's transaction. This is a fallback for a frozen
 * process: a responsive one aborts the transaction at the timeout.
 */
export const TRANSACTION_TIMEOUT_GRACE_MS = 5_000;

/** The default number of shards per kind, which is enough for 30 nodes. */
export const SHARDS = 64;

export const COLLECTION_NAME_LENGTH_MAX = 50;

/** The maximum JSON length of a row's value, so that a read of many rows stays small. */
export const ROW_LENGTH_MAX = 1_048_576;

/** The maximum number of characters in one commit, unless a single turn is larger. */
export const COMMIT_LENGTH_MAX = 2_097_152;

/** The length at which a page is cut short, since `PAGE_ROWS` large rows might not fit into a string or memory. */
export const PAGE_LENGTH = 1_048_576;

/** The maximum length of a workflow's input, message, step result or result. One history holds many of them. */
export const RESULT_LENGTH_MAX = 1_048_576;
