/**
 * A circuit breaker. Detects when an unreachable server is back, and when it has finished abandoned statements.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { type Backoff, backoffMs } from "../../base/waiting/backoff.ts";
import { Sleeper } from "../../base/waiting/delay.ts";
import { arrayOf } from "./arrays.ts";
import type { ReservedConnection } from "./client.ts";
import type { Pool } from "./pool.ts";
import { isOutage, type StatementFault } from "./store_error.ts";

/** The backoff between probes. `maxMs` bounds how late a recovery is detected. */
const PROBE_BACKOFF: Backoff = { minMs: 20, maxMs: 500 };

/** The prefix length that identifies a query in `pg_stat_activity` (which keeps about 1,000). It covers the schema. */
const QUERY_PREFIX_LENGTH = 100;

/** Finds the queries with the prefixes $1 that have run for at least $2 milliseconds, and their wait events. */
const RUNNING_QUERIES_SQL = `select s.number, a.wait_event_type, a.wait_event
  from unnest($1::text::text[], $2::text::float8[]) with ordinality as s(start, ms, number) join pg_stat_activity as a
  on starts_with(a.query, s.start) and a.query_start < now() - s.ms * interval '1 ms'
  where a.state = 'active' and a.datname = current_database() and a.wait_event_type is distinct from 'Client'`;

/** A statement whose connection is gone. The server may not have noticed, and then still runs it. */
export interface AbandonedStatement {
  readonly text: string;
  readonly sentAt: number;
  /** Called once the server is no longer running the statement. */
  readonly ended: () => void;
}

/** A period during which the server is unreachable. */
export interface Outage {
  /** The most recent connection failure. */
  readonly fault: StatementFault;
  readonly over: Promise<void>;
}

/**
 * Finds out when an outage of the server has ended. It probes the server for all callers, for as long as there is an
 * outage or an abandoned statement.
 */
export class OutageMonitor {
  readonly #pool: Pool;
  readonly #clock: Clock;
  readonly #abandoned: Set<AbandonedStatement> = new Set();
  readonly #probes: Set<Promise<void>> = new Set();
  #outage: Outage & { readonly end: () => void } | undefined;
  /** The last observed activity of the abandoned statements, as a phrase for error messages. */
  #activity = "are still running";
  #backoffCount = 0;
  readonly #sleeper: Sleeper = new Sleeper();
  #probeLoop: Promise<void> | undefined;
  #isStopped = false;

  constructor(pool: Pool, clock: Clock) {
    this.#pool = pool;
    this.#clock = clock;
  }

  /**
   * The current outage, if any. During an outage only probes are sent, because each failed connection attempt makes the
   * client back off for longer.
   */
  get outage(): Outage | undefined {
    return this.#outage;
  }

  /** The fault to report to queued statements while abandoned ones still occupy the concurrency permits. */
  get congestion(): StatementFault | undefined {
    if (this.#abandoned.size === 0) return undefined;
    const cause = new Error(`earlier statements ${this.#activity}`);
    return this.#outage?.fault ?? { outcome: "unsent", code: undefined, cause };
  }

  /** Records a connection failure. Starts an outage, which lasts until the server responds to a probe. */
  failed(fault: StatementFault, abandoned?: AbandonedStatement): void {
    if (this.#isStopped) return abandoned?.ended();
    if (abandoned !== undefined) this.#abandoned.add(abandoned);
    if (this.#outage !== undefined) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#outage = { fault: { ...fault, outcome: "unsent" }, over: promise, end: resolve };
    this.#backoffCount = 0;
    // Cut the current backoff short, so that unrelated callers, such as the heartbeat, do not wait long for a probe.
    this.#sleeper.wake();
    this.#probeLoop ??= this.#run();
  }

  /** Stops probing, and wakes all callers that are waiting for the outage to end. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#sleeper.wake();
    this.#endOutage([...this.#abandoned]);
    await this.#probeLoop;
    await Promise.all(this.#probes);
  }

  /**
   * The probe loop. Probes may overlap: after a failover every pooled connection may be dead, and detecting each one
   * takes a full timeout.
   */
  async #run(): Promise<void> {
    const isNeeded = (): boolean => this.#outage !== undefined || this.#abandoned.size > 0;
    while (isNeeded()) {
      await this.#sleeper.sleep(this.#clock, backoffMs(++this.#backoffCount, PROBE_BACKOFF));
      if (!isNeeded()) break;
      const connection = await this.#pool.connect();
      if ("fault" in connection) this.#probeFailed(connection.fault);
      else {
        const probe: Promise<void> = this.#probe(connection).finally(() => this.#probes.delete(probe));
        this.#probes.add(probe);
      }
    }
    this.#probeLoop = undefined;
  }

  async #probe(connection: ReservedConnection): Promise<void> {
    const abandoned = [...this.#abandoned];
    const now = this.#clock.now();
    const queryPrefixes = abandoned.map(({ text }) => [...text].slice(0, QUERY_PREFIX_LENGTH).join(""));
    // A running query counts as the abandoned statement only if it is at least half as old. That allows for network
    // latency, but excludes an identical query that another node has just sent.
    const minAgesMs = abandoned.map(({ sentAt }) => (now - sentAt) / 2);
    const { rows, fault } = await this.#pool.runAndRelease(connection, {
      text: RUNNING_QUERIES_SQL,
      parameters: [arrayOf(queryPrefixes), arrayOf(minAgesMs)],
      isPrepared: false,
      timeoutMs: this.#pool.responseTimeoutMs,
    });
    if (rows === undefined) return this.#probeFailed(fault);
    const running = new Set(rows.map(([number]) => Number(number) - 1));
    if (rows.some(([, , event]) => event === "SyncRep")) this.#activity = "are waiting for a synchronous standby";
    else this.#activity = rows.some(([, type]) => type === "Lock") ? "are waiting for a lock" : "are still running";
    this.#endOutage(abandoned.filter((_, at) => !running.has(at)));
  }

  #probeFailed(fault: StatementFault): void {
    // An error other than an outage means that the server is reachable but will not report its activity: stop waiting.
    if (!isOutage(fault)) this.#endOutage([...this.#abandoned]);
    else if (this.#outage !== undefined) this.#outage = { ...this.#outage, fault: { ...fault, outcome: "unsent" } };
  }

  #endOutage(ended: readonly AbandonedStatement[]): void {
    this.#outage?.end();
    this.#outage = undefined;
    for (const statement of ended) if (this.#abandoned.delete(statement)) statement.ended();
  }
}
