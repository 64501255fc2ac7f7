/**
 * Adds timeouts to the client's connections and statements, and classifies its errors as `Fault` values.
 * @module
 */

import { type Clock, unixMs } from "../../base/clock.ts";
import { Deadline, Deadlines } from "../../base/waiting/deadlines.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { AnyPostgresClient, Parameter, PostgresRow, ReservedConnection } from "./client.ts";
import { connectFaultOf, faultOf, isOutage, type StatementFault } from "./store_error.ts";

/** The result of a statement: its rows, or a fault. */
export type StatementResult = StatementSuccess | StatementFailure;

interface StatementSuccess {
  readonly rows: readonly PostgresRow[];
  readonly fault?: undefined;
  /** Whether the statement was retried after an attempt that may also have taken effect. */
  readonly isRepeated?: boolean;
  /** When the successful attempt was sent. */
  readonly sentAt?: number;
}

/** The result of a failed statement or connection attempt. */
export interface StatementFailure {
  readonly rows?: undefined;
  readonly fault: StatementFault;
}

/** One attempt to run a statement. */
export interface StatementAttempt {
  readonly text: string;
  readonly parameters: readonly Parameter[];
  readonly isPrepared: boolean;
  /** The timeout after which the statement and its connection are abandoned. */
  readonly timeoutMs: number;
  /** Validates the result rows, and returns a fault if they must not be used. */
  readonly check?: ((rows: readonly PostgresRow[]) => StatementFault | undefined) | undefined;
  /** Whether the connection must first pass a test query if the pool has been idle. */
  readonly mayBeStale?: boolean | undefined;
}

/** The fraction of the store's timeout after which an unresponsive connection is abandoned. */
const RESPONSE_TIMEOUT_SHARE = 1 / 4;

/** The store times out at this fraction of the client's own timeout, so that the client never cancels a statement. */
const CLIENT_TIMEOUT_SHARE = 0.9;

/**
 * Timeouts elapse in slices of this length, so that one stall of the event loop consumes only one slice. Otherwise a
 * process under load would drop healthy connections, fail to open new ones in time, and lose its lease.
 */
const SLICE_MS = 250;

/** After this long without a statement, the process may have been frozen, and its connections may be dead. */
const STALE_AFTER_IDLE_MS = 1_000;

/** Wraps the application's connection pool. Methods return faults instead of rejecting, and never retry. */
export class Pool {
  /** The timeout for getting a connection, and for the response to an ordinary statement. */
  readonly responseTimeoutMs: number;
  /** The server's `statement_timeout`, once it is known. */
  statementTimeout = "0";
  readonly #client: AnyPostgresClient;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #deadlines: Deadlines;
  /**
   * When the last successful statement was sent. The time of its response would mislead, because a response can wait in
   * a buffer while the process is frozen. This is a Unix time, because the monotonic clock may stand still while a
   * machine is suspended.
   */
  #lastSuccessSentAt = 0;
  /**
   * The number of running connection tests that were started because the pool was idle. While there is one, other
   * writes test their connections too. Those further tests are not counted, or each would trigger the next.
   */
  #runningIdleTests = 0;

  constructor(client: AnyPostgresClient, clock: Clock, timeoutMs: number) {
    this.#client = client;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#deadlines = new Deadlines(clock);
    this.responseTimeoutMs = timeoutMs * RESPONSE_TIMEOUT_SHARE;
  }

  /** Takes a connection. See {@linkcode AnyPostgresClient.connect}. */
  async connect(isSession = false): Promise<ReservedConnection | StatementFailure> {
    const connecting = this.#client.connect(isSession);
    const why = () => this.#client.refusal && `. Its last attempt was refused: ${this.#client.refusal.message}`;
    try {
      const what = "the pool had no free connection, and could open none,";
      return await this.#withTimeout(this.responseTimeoutMs, connecting, what, why);
    } catch (error) {
      // If the connection opens after the timeout, return it to the pool for the next attempt.
      connecting.then((late) => late.release(), ignore("The attempt has been reported as failed"));
      this.#client.endHungConnects(this.#clock.now(), this.#timeoutMs);
      return { fault: connectFaultOf(error) };
    }
  }

  /** Takes a connection for a statement, and tests it if necessary. */
  connectFor({ mayBeStale }: StatementAttempt): Promise<ReservedConnection | StatementFailure> {
    if (!mayBeStale) return this.connect();
    if (Math.abs(unixMs() - this.#lastSuccessSentAt) <= STALE_AFTER_IDLE_MS) {
      // If an earlier write is still testing its connection, test this one too, so that it does not overtake that
      // write. Only two writes run at a time, so a third waits until the first has ended; see `STATEMENTS_MAX`.
      return this.#runningIdleTests > 0 ? this.#connectTested() : this.connect();
    }
    this.#runningIdleTests++;
    return this.#connectTested().finally(() => this.#runningIdleTests--);
  }

  /** Takes a connection and tests it. A dead one counts as a failure to connect, so any statement can be retried. */
  async #connectTested(): Promise<ReservedConnection | StatementFailure> {
    const connection = await this.connect();
    if ("fault" in connection) return connection;
    const test = { text: "select 1", parameters: [], isPrepared: false, timeoutMs: this.responseTimeoutMs };
    const { fault } = await this.run(connection, test);
    if (fault === undefined) return connection;
    connection.destroy();
    return { fault: connectFaultOf(fault.cause) };
  }

  /** Runs a statement, and keeps the connection. */
  async run(
    connection: ReservedConnection,
    { text, parameters, isPrepared, timeoutMs, check }: StatementAttempt,
  ): Promise<StatementResult> {
    const ms = Math.min(timeoutMs, CLIENT_TIMEOUT_SHARE * this.#client.cancelsAfterMs);
    const timeoutText = ms < timeoutMs
      ? "the client's query_timeout limits the wait, and no answer came"
      : "no answer came";
    try {
      const sentAt = unixMs();
      const rows = await this.#withTimeout(ms, connection.run(text, parameters, isPrepared), timeoutText);
      this.#lastSuccessSentAt = sentAt;
      const fault = check?.(rows);
      return fault === undefined ? { rows } : { fault };
    } catch (error) {
      return { fault: faultOf(error, this.statementTimeout) };
    }
  }

  /** Runs a statement, and then releases the connection, or destroys it if it is broken or not to the primary. */
  async runAndRelease(connection: ReservedConnection, attempt: StatementAttempt): Promise<StatementResult> {
    const result = await this.run(connection, attempt);
    const { fault } = result;
    if (fault !== undefined && (isOutage(fault) || fault.outcome === "misdirected")) connection.destroy();
    else connection.release();
    return result;
  }

  /** Detaches from the client without closing it. */
  leave(): void {
    this.#deadlines.close();
    this.#client.leave();
  }

  #withTimeout<T>(ms: number, promise: Promise<T>, what: string, why?: () => string | undefined): Promise<T> {
    // Counting a timeout in slices (see `SLICE_MS`) makes it last longer under load. If the client has its own timeout,
    // that one could then fire first, so use a single slice.
    const sliceMs = this.#client.cancelsAfterMs === Infinity ? SLICE_MS : ms;
    return new Promise((resolve, reject) => {
      let limit: TimeLimit;
      const wait = (leftMs: number): void => {
        limit = new TimeLimit(Math.min(leftMs, sliceMs), () => {
          if (leftMs > sliceMs) wait(leftMs - sliceMs);
          else reject(new Error(`${what} within ${Math.round(ms)} ms${why?.() ?? ""}`));
        });
        this.#deadlines.add(limit);
      };
      wait(ms);
      promise.then((value) => {
        limit.end();
        resolve(value);
      }, (error) => {
        limit.end();
        reject(error);
      });
    });
  }
}

/** A connection or statement timeout on a shared timer. Individual timers would cost a tenth of a statement's time. */
class TimeLimit extends Deadline {
  isDone = false;
  readonly expire: () => void;

  constructor(ms: number, expire: () => void) {
    super(ms);
    this.expire = expire;
  }

  end(): void {
    this.isDone = true;
    this.freshIn?.remove(this);
  }
}
