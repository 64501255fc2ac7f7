/**
 * The messages between a `SqliteStore` and its thread.
 * @module
 */

import type { ChannelMemory } from "./shared_memory_channel.ts";

/** A file that a thread has locked. */
export interface LockedFile {
  /** The database's absolute path, with symbolic links resolved. */
  readonly path: string;
  /** The lock file's identity and modification time when this process locked it. See `lock_stamp.ts`. */
  readonly stamp: string;
  /** Whether the database has a non-empty WAL, which SQLite would apply. */
  readonly hasLog: boolean;
}

/** A request to open a database connection. */
export interface OpenRequest {
  readonly path: string;
  /** Whether to open the file read-only, alongside the thread that holds the lock. */
  readonly isReader: boolean;
  readonly slot?: ChannelMemory | undefined;
}

/** A request to check that a WAL belongs to its database. `head` is the database's first `HEAD_BYTES` bytes. */
export interface LogRequest {
  readonly path: string;
  readonly head: Uint8Array;
}

/**
 * A request to write a backup. The thread handles no other requests while it copies, so the caller aborts the backup by
 * setting the shared word `stop` to a non-zero value.
 */
export interface CopyRequest {
  readonly path: string;
  readonly stop: Int32Array;
}

/** A request to start another thread, with its source code and the port on which it will receive requests. */
export interface StartRequest {
  readonly program: string;
  readonly port: MessagePort;
}

/** The pragmas to apply to a connection, and the SQL of its prepared statements. */
export interface Setup {
  readonly settings: readonly string[];
  readonly statements: readonly string[];
}

/**
 * A statement number and its parameters. For a paged query, `keys` is the number of cursor columns. They come first in
 * each row, and their parameters come just before the last one, which is the limit. See `PagedQuery`.
 */
export type ThreadQuery = readonly [statement: number, keys: number, ...parameters: (string | number)[]];

/** The requests that the SQLite worker thread handles. */
export interface Requests {
  /** Keeps other stores from opening a file, until `close`. */
  lock(path: string): Promise<LockedFile>;
  /** Throws if the WAL beside the database belongs to a different database. Must be called before `open`. */
  checkLog(request: LogRequest): void;
  open(request: OpenRequest): void;
  run(statements: readonly string[]): void;
  /** Runs a query, and returns its rows as one string in which each value is followed by `\0`. */
  query(sql: string): string;
  /** Sets up the connection, and takes the statements that `write` and `read` name by their number. */
  prepare(setup: Setup): void;
  /**
   * Runs statements in one transaction. Statements and parameters are joined with `\0`, because one string is ten times
   * cheaper to send than its parts, so parameters must not contain `\0`.
   *
   * A statement marked with `!` must change a row; otherwise the transaction is rolled back, and the reply has that
   * statement's index. The value that one marked with `=` selects becomes the first parameter of the following ones
   * marked with `+`. A very long string comes as pieces in UTF-8, which are to be joined with `\0`.
   */
  write(steps: string | readonly Uint8Array[]): { readonly stoppedAt: number } | undefined;
  /**
   * Runs groups of prepared queries, and formats the rows as `query` does. It takes `ThreadQuery[][]` as JSON, because
   * one string is cheaper to send than many small arrays.
   *
   * A page ends early once its last column totals `PAGE_LENGTH` characters. The reply has the same limit, so it may
   * have fewer results than groups. An error always belongs to the first group.
   */
  read(groupsAsJson: string): string[][];
  /** Checkpoints and truncates the WAL. Returns false if a reader prevents that. */
  emptyLog(): boolean;
  /** Empties the WAL, and blocks all writers until `thaw`. Returns false, without blocking, if it cannot be emptied. */
  freeze(): boolean;
  /** Releases the write lock taken by `freeze`, and drops SQLite's page cache. */
  thaw(): void;
  /** Writes a backup of the current database contents. */
  copy(request: CopyRequest): Promise<void>;
  /** The next lines of an export, or nothing after the last one. */
  export(): Uint8Array<ArrayBuffer> | undefined;
  /** Stages the next bytes of an import, and returns the number of lines so far. */
  import(chunks: readonly Uint8Array[]): number;
  /** Commits the import, and returns the shard's row. `id` identifies the new claim. */
  endImport(id: string): string;
  /** Discards the staged import. */
  dropImport(): void;
  /** Starts another thread, which replies on a port, and resolves when that thread has ended. */
  start(request: StartRequest): Promise<void>;
  close(): Promise<void>;
}

/** Why a request failed. `code` identifies SQLite errors, and `name` all others. */
export interface ThreadFailure {
  readonly message: string;
  readonly code: number;
  readonly name: string;
}

/** Converts an error to a plain object that can be sent between threads. */
export function failureOf(error: unknown): ThreadFailure {
  const { message, errcode = -1, name, code } = error as Error & { readonly errcode?: number; readonly code?: string };
  return { message, code: errcode, name: name === "Error" ? code ?? name : name };
}

/** The reply to a request. Id 0 is for notifications: that the thread is ready, and the progress of a backup. */
export type ThreadReply = readonly [id: number, result: unknown, error?: ThreadFailure];
