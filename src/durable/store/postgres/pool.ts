/**
 * Puts time limits on the client's connections and statements, and turns its errors into faults.
 * @module
 */

import type { Clock } from "../../../clock.ts";
import { Deadline, Deadlines } from "../../../internal/waiting/deadlines.ts";
import { ignore } from "../../../internal/waiting/ignore.ts";
import type { AnyPostgresClient, Parameter, PostgresRow, ReservedConnection } from "./client.ts";
import { connectFaultOf, type Fault, faultOf, isOutage } from "./store_error.ts";

/** The result of a statement: its rows, or a fault. */
export type StatementResult = Succeeded | Failed;

/** The result of a statement that has succeeded. */
interface Succeeded {
  readonly rows: readonly PostgresRow[];
  readonly fault?: undefined;
  /** Whether an earlier attempt may have had its effect too. */
  readonly isRepeated?: boolean;
  /** When the attempt that has succeeded began. */
  readonly sentAt?: number;
}

/** The result of something that has failed. */
export interface Failed {
  readonly rows?: undefined;
  readonly fault: Fault;
}

/** One attempt to run a statement. */
export interface StatementAttempt {
  readonly text: string;
  readonly parameters: readonly Parameter[];
  readonly isPrepared: boolean;
  /** Ms after which its connection is given up. */
  readonly timeoutMs: number;
  /** Why its rows must not be used, if so. */
  readonly check?: ((rows: readonly PostgresRow[]) => Fault | undefined) | undefined;
}

/** A connection that is silent for this fraction of the store's time-out is given up. */
const SILENCE = 1 / 4;

/** The store gives up at this fraction of the client's own time-out, so that the client cancels nothing. */
const BEFORE_CANCEL = 0.9;

/**
 * A time limit passes in parts of this many ms, so a busy turn of the event loop uses up only one. Otherwise a process
 * under load would give up healthy connections, fail to open new ones in time, and lose its lease.
 */
const PART_MS = 250;

/** The program's pool, as the store uses it. Nothing here rejects, and nothing is retried. */
export class Pool {
  /** Ms to wait for a connection, and for the answer to an ordinary statement. */
  readonly silenceMs: number;
  /** The server's `statement_timeout`, once it is known. */
  statementTimeout = "0";
  readonly #client: AnyPostgresClient;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #deadlines: Deadlines;

  constructor(client: AnyPostgresClient, clock: Clock, timeoutMs: number) {
    this.#client = client;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#deadlines = new Deadlines(clock);
    this.silenceMs = timeoutMs * SILENCE;
  }

  /** Takes a connection. See {@linkcode AnyPostgresClient.connect}. */
  async connect(isSession = false): Promise<ReservedConnection | Failed> {
    const connecting = this.#client.connect(isSession);
    try {
      return await this.#within(this.silenceMs, connecting, "the pool had no free connection, and could open none,");
    } catch (error) {
      // One that opens late goes to the pool, where the next attempt finds it.
      connecting.then((late) => late.release(), ignore("The attempt has been reported as failed"));
      this.#client.endHungConnects(this.#clock.now(), this.#timeoutMs);
      return { fault: connectFaultOf(error) };
    }
  }

  /** Runs a statement, and keeps the connection. */
  async run(
    connection: ReservedConnection,
    { text, parameters, isPrepared, timeoutMs, check }: StatementAttempt,
  ): Promise<StatementResult> {
    const ms = Math.min(timeoutMs, BEFORE_CANCEL * this.#client.cancelsAfterMs);
    const silence = ms < timeoutMs
      ? "the client's query_timeout limits the wait, and no answer came"
      : "no answer came";
    try {
      const rows = await this.#within(ms, connection.run(text, parameters, isPrepared), silence);
      const fault = check?.(rows);
      return fault === undefined ? { rows } : { fault };
    } catch (error) {
      return { fault: faultOf(error, this.statementTimeout) };
    }
  }

  /** Runs a statement, and then returns the connection to the pool if it is still of use. */
  async runLast(connection: ReservedConnection, attempt: StatementAttempt): Promise<StatementResult> {
    const answer = await this.run(connection, attempt);
    const { fault } = answer;
    if (fault !== undefined && (isOutage(fault) || fault.outcome === "misdirected")) connection.destroy();
    else connection.release();
    return answer;
  }

  /** Detaches from the client without closing it. */
  leave(): void {
    this.#deadlines.close();
    this.#client.leave();
  }

  #within<T>(ms: number, promise: Promise<T>, what: string): Promise<T> {
    // The client's own time-out makes no allowance for a busy process, and must not come first.
    const partMs = this.#client.cancelsAfterMs === Infinity ? PART_MS : ms;
    return new Promise((resolve, reject) => {
      let limit: TimeLimit;
      const wait = (leftMs: number): void => {
        limit = new TimeLimit(Math.min(leftMs, partMs), () => {
          if (leftMs > partMs) wait(leftMs - partMs);
          else reject(new Error(`${what} within ${Math.round(ms)} ms`));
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

/** The time limit of a connect or a statement. A timer for each would take a tenth of the time of a statement. */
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
