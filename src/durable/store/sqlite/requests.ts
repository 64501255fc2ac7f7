/**
 * The messages between a `SqliteStore` and its thread.
 * @module
 */

import type { SlotMemory } from "./slot.ts";

/** The first request to a thread. */
export interface OpenRequest {
  readonly path: string;
  /** Whether to open the file read-only, alongside the thread that holds the lock. */
  readonly isReader: boolean;
  readonly slot?: SlotMemory | undefined;
}

/** A backup. The thread handles no requests while it copies, so a non-zero `stop` is used to abort it. */
export interface CopyRequest {
  readonly path: string;
  readonly stop: Int32Array;
}

/** The source of another thread, and the port on which it receives requests. */
export interface StartRequest {
  readonly program: string;
  readonly port: MessagePort;
}

/** What a connection needs before it is used. */
export interface Setup {
  readonly settings: readonly string[];
  readonly statements: readonly string[];
}

/**
 * A statement number and its parameters. For a paged query, `keys` is the number of cursor columns. They come first in
 * each row, and their parameters come just before the last one, which is the limit. See `PagedQuery`.
 */
export type Query = readonly [statement: number, keys: number, ...parameters: (string | number)[]];

/**
 * What the thread can do:
 *
 * - `open`: opens the file and returns its full name;
 * - `run`: runs some statements;
 * - `query`: runs a query; each value of its rows is followed by `\0`;
 * - `prepare`: sets up the connection, and takes the statements that the next two name by their number;
 * - `write`: runs statements in one transaction. Statements and parameters are joined with `\0`, because one string is
 *   ten times cheaper to send than its parts, so parameters must not contain `\0`. A statement marked with `!` must
 *   change a row; otherwise the transaction is rolled back, and the reply has that statement's index. The
 *   value that one marked with `=` selects becomes the first parameter of the following ones marked with `+`;
 * - `read`: runs groups of prepared queries, formatted as for `query`. A page ends early once its last column totals
 *   `PAGE_LENGTH` characters. The reply has the same limit, so it may have fewer results than groups. An error always
 *   belongs to the first group;
 * - `emptyLog`: moves the log into the file, and returns false if a reader prevents that;
 * - `erase`: erases the unused bytes of some pages from this one on, and returns the next page;
 * - `copy`: copies the file as it is now;
 * - `export`: the next lines of an export, or nothing after the last one;
 * - `import`: stages the next bytes of an import, and returns the number of lines so far;
 * - `endImport`: commits the import, and returns the shard's row; `id` identifies the new claim;
 * - `dropImport`: discards the staged import;
 * - `start`: starts another thread, which replies on a port, and resolves when that thread has ended;
 * - `close`.
 */
export interface Requests {
  open(request: OpenRequest): string;
  run(statements: readonly string[]): void;
  query(sql: string): string;
  prepare(setup: Setup): void;
  write(steps: string): { readonly stoppedAt: number } | undefined;
  /** Takes `Query[][]` as JSON, because one string is cheaper to send than many small arrays. */
  read(groupsAsJson: string): string[][];
  emptyLog(): boolean;
  erase(page: number): number | "done" | "blocked";
  copy(request: CopyRequest): Promise<void>;
  export(): Uint8Array<ArrayBuffer> | undefined;
  import(chunks: readonly Uint8Array[]): number;
  endImport(id: string): string;
  dropImport(): void;
  start(request: StartRequest): Promise<void>;
  close(): void;
}

/** Why a request failed. `code` identifies SQLite errors, and `name` all others. */
export interface Failure {
  readonly message: string;
  readonly code: number;
  readonly name: string;
}

/** The reply to a request. Id 0 is for notifications: that the thread is ready, and the progress of a backup. */
export type Reply = readonly [id: number, result: unknown, error?: Failure];
