/**
 * The limits of the command line.
 * @module
 */

/** Rows of a list, and entries of a history, that are printed unless more are asked for: about a screenful. */
export const ROWS_DEFAULT = 50;

/** Rows that are read at once. An observer returns no more than this. */
export const PAGE_ROWS = 1_000;

/** Characters of a value that `show` prints without `--full`. An observer returns as many in one response. */
export const VALUE_CHARS = 20_000;

/** Bytes of JSON that are read from the standard input. No store or observer takes a larger value. */
export const INPUT_BYTES_MAX: number = 16 * 1024 * 1024;

/** Brackets and commas in such JSON. Parsing takes memory for each value, and a workflow takes only half as many. */
export const INPUT_PUNCTUATION_MAX: number = 2 * 1024 * 1024;

/** Ms for which a service may be silent. It is longer than the observer waits for its store. */
export const SILENCE_MS = 60_000;

/** How often `--wait` looks at a workflow. */
export const POLL = { minMs: 25, maxMs: 1_000 } as const;

/** Ms for which `--wait` keeps trying while the service or the database is unreachable, as during a deployment. */
export const OUTAGE_MS = 60_000;

/** Ms between two progress reports: on a terminal, where each replaces the last, and in a log. */
export const PROGRESS_MS = { terminal: 200, log: 5_000 } as const;

/** Ms after which the next run of a schedule counts as overdue. */
export const OVERDUE_MS = 60_000;

/** Ms that closing a store or a connection may take after an interruption. */
export const CLOSE_MS = 3_000;

/** Columns that the last cell of a table gets even on a narrow terminal. */
export const LAST_CELL_MIN = 20;

/** Columns of a value in a table that goes to a pipe or a file. */
export const CELL_CHARS = 200;

/** The width to which values are laid out for a pipe or a file. */
export const PIPE_COLUMNS = 100;
