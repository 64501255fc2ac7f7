/**
 * Finds out when an unreachable server is back, and when it has finished the statements that the store gave up on.
 * @module
 */

import type { Clock } from "../../../clock.ts";
import { type Backoff, backoffMs } from "../../../internal/waiting/backoff.ts";
import { Delay } from "../../../internal/waiting/delay.ts";
import { arrayOf } from "./arrays.ts";
import type { ReservedConnection } from "./client.ts";
import type { Pool } from "./pool.ts";
import { type Fault, isOutage } from "./store_error.ts";

/** The pauses between probes. The longest bounds how late a recovery is noticed. */
const PAUSES: Backoff = { minMs: 20, maxMs: 500 };

/** Characters by which a statement is recognized. They include the schema. The server keeps about 1,000. */
const START_LENGTH = 100;

/** Which statements, by their beginnings $1, have been running for $2 ms or more, and what they wait for. */
const PROBE = `select s.number, a.wait_event_type, a.wait_event
  from unnest($1::text::text[], $2::text::float8[]) with ordinality as s(start, ms, number) join pg_stat_activity as a
  on starts_with(a.query, s.start) and a.query_start < now() - s.ms * interval '1 ms'
  where a.state = 'active' and a.datname = current_database() and a.wait_event_type is distinct from 'Client'`;

/** A statement whose connection is gone. The server may not have noticed, and then still runs it. */
export interface Abandoned {
  readonly text: string;
  readonly sentAt: number;
  /** Called once the server no longer runs it. */
  readonly ended: () => void;
}

/** A time in which the server cannot be reached. */
export interface Outage {
  /** The latest cause. */
  readonly fault: Fault;
  readonly over: Promise<void>;
}

/**
 * Finds out when an outage of the server has ended. It probes the server for all callers, for as long as there is an
 * outage or an abandoned statement.
 */
export class OutageMonitor {
  readonly #pool: Pool;
  readonly #clock: Clock;
  readonly #abandoned: Set<Abandoned> = new Set();
  readonly #probes: Set<Promise<void>> = new Set();
  #outage: Outage & { readonly end: () => void } | undefined;
  /** What the server last said that abandoned statements do. */
  #activity = "are still running";
  #pauses = 0;
  #pause: Delay | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(pool: Pool, clock: Clock) {
    this.#pool = pool;
    this.#clock = clock;
  }

  /** While it lasts only probes are sent, because a client that fails often waits long before it reconnects. */
  get outage(): Outage | undefined {
    return this.#outage;
  }

  /** Why statements cannot be sent, if abandoned ones hold the permits. */
  get congestion(): Fault | undefined {
    if (this.#abandoned.size === 0) return undefined;
    const cause = new Error(`earlier statements ${this.#activity}`);
    return this.#outage?.fault ?? { outcome: "unsent", code: undefined, cause };
  }

  /** Begins an outage, which lasts until a probe is answered. */
  failed(fault: Fault, abandoned?: Abandoned): void {
    if (this.#isStopped) return abandoned?.ended();
    if (abandoned !== undefined) this.#abandoned.add(abandoned);
    if (this.#outage !== undefined) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#outage = { fault: { ...fault, outcome: "unsent" }, over: promise, end: resolve };
    this.#pauses = 0;
    // Callers that are unrelated to the failed statement, such as the heartbeat, must not wait out a long pause.
    this.#pause?.end();
    this.#running ??= this.#run();
  }

  /** Ends the probes, and everybody's wait for them. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#pause?.end();
    this.#answered([...this.#abandoned]);
    await this.#running;
    await Promise.all(this.#probes);
  }

  /**
   * A probe does not wait for the one before it. After a failover every connection of the pool may be silent, and each
   * takes a time-out to find.
   */
  async #run(): Promise<void> {
    const isNeeded = (): boolean => this.#outage !== undefined || this.#abandoned.size > 0;
    while (isNeeded()) {
      this.#pause = new Delay(this.#clock, backoffMs(++this.#pauses, PAUSES));
      await this.#pause.over;
      if (!isNeeded()) break;
      const connection = await this.#pool.connect();
      if ("fault" in connection) this.#unanswered(connection.fault);
      else {
        const probe: Promise<void> = this.#probe(connection).finally(() => this.#probes.delete(probe));
        this.#probes.add(probe);
      }
    }
    this.#running = undefined;
  }

  async #probe(connection: ReservedConnection): Promise<void> {
    const abandoned = [...this.#abandoned];
    const now = this.#clock.now();
    const starts = abandoned.map(({ text }) => [...text].slice(0, START_LENGTH).join(""));
    // Half of its age allows for the network, and still excludes the same statement if another node has just sent it.
    const ages = abandoned.map(({ sentAt }) => (now - sentAt) / 2);
    const { rows, fault } = await this.#pool.runLast(connection, {
      text: PROBE,
      parameters: [arrayOf(starts), arrayOf(ages)],
      isPrepared: false,
      timeoutMs: this.#pool.silenceMs,
    });
    if (rows === undefined) return this.#unanswered(fault);
    const running = new Set(rows.map(([number]) => Number(number) - 1));
    if (rows.some(([, , event]) => event === "SyncRep")) this.#activity = "are waiting for a synchronous standby";
    else this.#activity = rows.some(([, type]) => type === "Lock") ? "are waiting for a lock" : "are still running";
    this.#answered(abandoned.filter((_, at) => !running.has(at)));
  }

  #unanswered(fault: Fault): void {
    // Any other error shows that the server is reachable, and that it will not tell what it runs.
    if (!isOutage(fault)) this.#answered([...this.#abandoned]);
    else if (this.#outage !== undefined) this.#outage = { ...this.#outage, fault: { ...fault, outcome: "unsent" } };
  }

  #answered(ended: readonly Abandoned[]): void {
    this.#outage?.end();
    this.#outage = undefined;
    for (const statement of ended) if (this.#abandoned.delete(statement)) statement.ended();
  }
}
