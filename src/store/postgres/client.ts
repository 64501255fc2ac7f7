/**
 * One interface over the two supported PostgreSQL clients. They are recognized by their shape, so that this package
 * depends on neither.
 * @module
 */

/** The part of `postgres()` from `npm:postgres` that the store uses. */
export interface PostgresJsClient {
  /** Runs a statement. */
  unsafe(text: string, parameters?: (string | null)[], options?: { prepare?: boolean }): {
    /** Returns the result's rows as arrays. */
    values(): PromiseLike<readonly unknown[]>;
  };
}

/** The part of `new Pool()` from `npm:pg` that the store uses. */
export interface PgPool {
  /** The number of connections. It distinguishes a pool from a single `Client`, which does not reconnect. */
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
  /** Returns the connection to the pool. */
  release(): void;
  /** Closes the connection. A running statement is not cancelled, which would end a commit's wait for its standby. */
  destroy(): void;
}

/** A client of `npm:postgres` or of `npm:pg`, as the store uses it. */
export interface AnyPostgresClient {
  /** The maximum size of the connection pool. */
  readonly size: number;
  /** The client's own statement timeout, in milliseconds. */
  readonly cancelsAfterMs: number;
  /** Whether the client was positively identified. Any other is probed to check that it reports errors the same way. */
  readonly isKnown: boolean;
  /**
   * Takes a connection from the pool. Each statement on it must be a transaction of its own, unless `isSession` is
   * set: then the caller begins and ends one.
   */
  connect(isSession: boolean): Promise<ReservedConnection>;
  /**
   * Describes each private field of the client that the adapter could not find, and the capability that the store loses
   * without it. The set can grow, because some fields are looked up only when a statement runs.
   */
  readonly lacks: ReadonlySet<string>;
  /** The server's "too many clients" error, if the client has not reported it and has not connected since. */
  readonly refusal?: Error | undefined;
  /**
   * Aborts connection attempts that have been pending for `ms`, counted from the first call that saw them. Does nothing
   * if the client has its own timeout for them.
   */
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

/** The capabilities that depend on private client fields, worded for a warning. */
export const CAPABILITIES = {
  close: "close a connection that has gone silent",
  endConnect: "end an attempt to connect that hangs",
  seeTransaction: "notice a transaction that the program has left open, whose rollback would undo an answered change",
  seeCancel: "notice that a commit's wait for the synchronous standby was cancelled",
} as const;

/** The reasons why a successful statement may not be durable. */
export const NOT_DURABLE_REASONS = {
  standby: "the wait for the synchronous standby was cancelled",
  transaction: "the program has left a transaction open on the connection",
} as const;
