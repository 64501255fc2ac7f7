/**
 * The messages between a `SqliteStore` and its thread.
 * @module
 */

import type { ChannelMemory } from "./shared_memory_channel.ts";

/** A file that a thread has locked. */
export interface LockedFile {
  /** Its absolute path, without symbolic links. */
  readonly path: string;
  /** The stamp that this process has put on the lock file; see `lock_stamp.ts`. */
  readonly stamp: string;
  /** Whether there is a log beside it that SQLite would apply. */
  readonly hasLog: boolean;
}

/** A connection to make. */
export interface OpenRequest {
  readonly path: string;
  /** Whether to open the file read-only, alongside the thread that holds the lock. */
  readonly isReader: boolean;
  readonly slot?: ChannelMemory | undefined;
}

/** A file whose log is to be checked, with its first `HEAD_BYTES` bytes. */
export interface LogRequest {
  readonly path: string;
  readonly head: Uint8Array;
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
export type ThreadQuery = readonly [statement: number, keys: number, ...parameters: (string | number)[]];

/** What the thread can do. */
export interface Requests {
  /** Keeps other stores from opening a file, until `close`. */
  lock(path: string): Promise<LockedFile>;
  /** Throws if SQLite would apply a log to the file that belongs to another file. It comes before `open`. */
  checkLog(request: LogRequest): void;
  open(request: OpenRequest): void;
  run(statements: readonly string[]): void;
  /** Each value of the rows is followed by `\0`. */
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
   * Runs groups of prepared queries, and formats the rows as `query` does. It takes `Query[][]` as JSON, because one
   * string is cheaper to send than many small arrays.
   *
   * A page ends early once its last column totals `PAGE_LENGTH` characters. The reply has the same limit, so it may
   * have fewer results than groups. An error always belongs to the first group.
   */
  read(groupsAsJson: string): string[][];
  /** Moves the log into the file, and returns false if a reader prevents that. */
  emptyLog(): boolean;
  /** Empties the log and keeps all writers out until `thaw`. Returns false, and keeps nobody out, if it cannot. */
  freeze(): boolean;
  /** Lets writers in again, and forgets the cached pages. */
  thaw(): void;
  /** Copies the file as it is now. */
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

/** What can be sent of an error of SQLite, of the system or of the store. */
export function failureOf(error: unknown): ThreadFailure {
  const { message, errcode = -1, name, code } = error as Error & { readonly errcode?: number; readonly code?: string };
  return { message, code: errcode, name: name === "Error" ? code ?? name : name };
}

/** The reply to a request. Id 0 is for notifications: that the thread is ready, and the progress of a backup. */
export type ThreadReply = readonly [id: number, result: unknown, error?: ThreadFailure];
