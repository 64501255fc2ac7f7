/**
 * One interface over the two supported PostgreSQL clients. They are recognized by their shape, so that this package
 * depends on neither.
 * @module
 */

/** The part of `postgres()` from `npm:postgres` that the store uses. */
export interface PostgresJsClient {
  /** Runs a statement. */
  unsafe(text: string, parameters?: (string | null)[], options?: { prepare?: boolean }): {
    /** Its rows as arrays. */
    values(): PromiseLike<readonly unknown[]>;
  };
}

/** The part of `new Pool()` from `npm:pg` that the store uses. */
export interface PgPool {
  /** The number of connections. It distinguishes a pool from a single `AnyPostgresClient`, which does not reconnect. */
  readonly totalCount: number;
  /** Runs a statement. */
  query(
    query: { text: string; values: (string | null)[]; name?: string; rowMode: "array" },
  ): Promise<{ rows: unknown[] }>;
  /** Calls `listener` when an idle connection fails. */
  on(event: "error", listener: (error: Error) => void): unknown;
  /** Removes the listener. */
  off(event: "error", listener: (error: Error) => void): unknown;
}

/** A row's columns, in order, as texts or `null`. A client whose parsers cannot be turned off may give numbers. */
export type PostgresRow = readonly unknown[];

/** A statement parameter; `null` is SQL's NULL. */
export type Parameter = string | null;

/** A connection that the store has to itself until it calls `release` or `destroy`. */
export interface ReservedConnection {
  /**
   * Runs a statement. Without parameters the text can have several. Rejects, although the server has reported success,
   * if the statement's commit is not as durable as the server is configured to make it.
   *
   * @param isPrepared Whether the server may keep its plan for the next time.
   */
  run(text: string, parameters: readonly Parameter[], isPrepared: boolean): Promise<readonly PostgresRow[]>;
  /** Returns it to the pool. */
  release(): void;
  /** Closes it. A running statement is not cancelled: that would end a commit's wait for its standby. */
  destroy(): void;
}

/** A client of `npm:postgres` or of `npm:pg`, as the store uses it. */
export interface AnyPostgresClient {
  /** How many connections its pool can have. */
  readonly size: number;
  /** Ms after which the client itself cancels a statement. */
  readonly cancelsAfterMs: number;
  /** Whether it is one of the two clients for certain. Otherwise it has to prove that it reports errors as they do. */
  readonly isKnown: boolean;
  /**
   * Takes a connection from the pool. Each statement on it must be a transaction of its own, unless `isSession` is
   * set: then the caller begins and ends one.
   */
  connect(isSession: boolean): Promise<ReservedConnection>;
  /**
   * The private parts of the client that the adapter has looked for and not found, each with what the store cannot do
   * without it. Some are only looked for when a statement runs.
   */
  readonly lacks: ReadonlySet<string>;
  /** Ends attempts to connect that this method has seen `ms` or more before `now`, if the client never would. */
  endHungConnects(now: number, ms: number): void;
  /** Detaches the closed store from the client, which stays open. */
  leave(): void;
}

/** The size of both clients' pools, unless the program sets another. */
export const DEFAULT_POOL_SIZE = 10;

/** Whether a notice of the server says that a commit no longer waits for its standby. Its text may be translated. */
export function isStandbyWaitCancelled(notice: unknown): boolean {
  return (notice as { readonly routine?: unknown } | undefined)?.routine === "SyncRepWaitForLSN";
}

/** What the store cannot do if a client lacks one of its private parts. */
export const UNABLE = {
  close: "close a connection that has gone silent",
  endConnect: "end an attempt to connect that hangs",
  seeTransaction: "notice a transaction that the program has left open, whose rollback would undo an answered change",
  seeCancel: "notice that a commit's wait for the synchronous standby was cancelled",
} as const;

/** Why a statement that has succeeded does not count. */
export const UNCONFIRMED = {
  standby: "the wait for the synchronous standby was cancelled",
  transaction: "the program has left a transaction open on the connection",
} as const;
