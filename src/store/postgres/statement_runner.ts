/**
 * Runs statements on PostgreSQL, within a share of the program's pool. During a restart or failover the server is
 * unreachable for some seconds; statements that are safe to retry are retried when it is back.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { Reports } from "../../actor/runtime/reporting/reports.ts";
import { Delay } from "../../base/waiting/delay.ts";
import { Semaphore } from "../../base/waiting/semaphore.ts";
import { StoreError, type StoreErrorReason } from "../../keyed/errors.ts";
import type { AnyPostgresClient, Parameter, PostgresRow } from "./client.ts";
import { ReadLimiter, UploadTimeouts } from "./link_speed.ts";
import { OutageMonitor } from "./outage_monitor.ts";
import { Pool, type StatementAttempt, type StatementFailure, type StatementResult } from "./pool.ts";
import { READ_SETTINGS_SQL, warningsAboutServer } from "./settings.ts";
import { isOutage, type StatementFault, type StatementOutcome, storeError } from "./store_error.ts";
import {
  FALSE_REPLAY_POSITION,
  mayBePositionRefusal,
  PROBE_REFUSED,
  RECOVERY_PROBE,
  type ResponseOrigin,
  ServerTimelines,
} from "./timelines.ts";

/**
 * The concurrency limit of each statement category (a bulkhead), so that no category delays another. An abandoned
 * statement keeps its permit until the server finishes it. Otherwise a lock or a missing standby would leak one server
 * connection per timeout.
 */
export const STATEMENTS_MAX = {
  heartbeat: 1,
  commits: 2,
  claims: 1,
  reads: 2,
  chores: 1,
  inbox: 1,
  packets: 1,
} as const;

/** A category of statements. */
export type StatementCategory = keyof typeof STATEMENTS_MAX;

/** The categories exempt from the shared pool limit, because delaying them would make the node appear dead. */
const LIVENESS_CATEGORIES: readonly string[] = ["heartbeat", "packets"] satisfies StatementCategory[];

/** The fraction of the pool for all statements except heartbeats and packets. The rest is left to the application. */
const POOL_SHARE = 1 / 2;

/** The timeout of bulk statements: migrations and imports. */
const BULK_TIMEOUT_MS = 3_600_000;

/** Outcomes after which any statement can be retried, because it had no effect. */
const RETRY_ALWAYS: readonly StatementOutcome[] = ["unsent", "again"];

/** Outcomes after which an idempotent statement can be retried. */
const RETRY_IF_IDEMPOTENT: readonly StatementOutcome[] = [...RETRY_ALWAYS, "lost"];

/** Options of a {@linkcode StatementRunner}. */
export interface StatementRunnerOptions {
  readonly client: AnyPostgresClient;
  readonly clock: Clock;
  /** The total timeout of a statement, including retries. */
  readonly timeoutMs: number;
}

/** How a statement is run. */
export interface StatementOptions {
  /**
   * The category whose concurrency limit applies. The default is `"chores"`. Statements of that category are not
   * prepared, because a query plan that was made while a table was small becomes slow once the table is large.
   */
  readonly category?: StatementCategory;
  /** The clock time from which the timeout counts, if the callers have already been waiting. */
  readonly since?: number;
  /**
   * Extracts the origin of an idempotent statement's result. If the result came from a former primary, another
   * connection is tried.
   */
  readonly originOf?: (rows: readonly PostgresRow[]) => ResponseOrigin;
  /** Whether the connection must first pass a test query if the pool has been idle. */
  readonly mayBeStale?: boolean | undefined;
}

/** A connection on which the caller runs a transaction. */
export interface TransactionSession {
  /** Runs a statement. Rejects with a `StoreError`. */
  run(text: string, parameters?: readonly Parameter[]): Promise<readonly PostgresRow[]>;
  /** Rolls back the transaction, and releases the connection. Idempotent, and never rejects. */
  close(): Promise<void>;
}

/** Runs statements with timeouts and retries. */
export class StatementRunner {
  /** The name for error messages. */
  name = "PostgreSQL";
  readonly timelines: ServerTimelines = new ServerTimelines((why) => this.#warnOfFallback(why));
  /**
   * Set while the store opens, when a misconfigured connection fails immediately. An open store retries instead: its
   * settings have worked before, so a pooler may just be reloading, or a certificate being renewed.
   */
  isOpening = false;
  readonly reads: ReadLimiter;
  readonly #uploads: UploadTimeouts;
  readonly #options: StatementRunnerOptions;
  readonly #pool: Pool;
  readonly #monitor: OutageMonitor;
  readonly #reports: Reports;
  /** The permits that a statement of each category needs. */
  readonly #permits: Map<string, readonly Semaphore[]> = new Map();
  /** Whether to prepare statements. PgBouncer before 1.21 loses them in transaction pooling mode. */
  #usesPreparedStatements = true;
  /** Counts the connections found to be read-only or to lead to a former primary, in the current time window. */
  #misdirected = { count: 0, since: -Infinity };
  /**
   * The latest fault that lies with the server or its configuration, and not with a statement's data; see `trouble`.
   */
  #lastServerFault: { readonly fault: StatementFault; readonly at: number } | undefined;
  #isClosing = false;
  /** The running probe of the replay position, which all statements that fail together share. */
  #positionProbe: Promise<StatementResult> | undefined;

  /** Does not connect until the first statement runs. */
  constructor(options: StatementRunnerOptions) {
    const { client, clock, timeoutMs } = this.#options = options;
    this.#pool = new Pool(client, clock, timeoutMs);
    this.reads = new ReadLimiter(this.#pool.responseTimeoutMs, () => this.#warnOfSlowLink());
    this.#uploads = new UploadTimeouts(this.#pool.responseTimeoutMs, () => this.#warnOfSlowLink());
    this.#monitor = new OutageMonitor(this.#pool, clock);
    this.#reports = new Reports(clock);
    const sharedPermits = new Semaphore(Math.max(1, client.size * POOL_SHARE));
    for (const [category, width] of Object.entries(STATEMENTS_MAX)) {
      const categoryPermits = new Semaphore(width);
      this.#permits.set(
        category,
        LIVENESS_CATEGORIES.includes(category) ? [categoryPermits] : [categoryPermits, sharedPermits],
      );
    }
  }

  /** The error that explains why statements are waiting or have just failed. Undefined while the server is healthy. */
  get trouble(): Error | undefined {
    const { fault: latest, at = -Infinity } = this.#lastServerFault ?? {};
    const isRecent = this.#options.clock.now() - at < this.#pool.responseTimeoutMs;
    const recent = isRecent ? latest : undefined;
    const waiting = this.#monitor.outage?.fault ?? this.#monitor.congestion;
    const fault = recent?.remedy === undefined ? waiting ?? recent : recent;
    return fault && storeError(`Cannot use ${this.name}`, fault);
  }

  /** Reads `statement_timeout`, so that error messages can quote it. Returns warnings about the server. */
  async readSettings(): Promise<readonly string[]> {
    const [row] = await this.ask("open a store", READ_SETTINGS_SQL, []);
    this.#pool.statementTimeout = `${row?.[0]}`;
    if (Number(row?.[1]) !== 1) return [];
    const [[version] = []] = await this.ask("open a store", "select version()", []);
    return warningsAboutServer(`${version}`);
  }

  /** Makes each crash recovery begin a new timeline, if this role may read the server's replay position. */
  async followRecoveries(): Promise<void> {
    const { fault } = await this.query(RECOVERY_PROBE, []);
    if (fault === undefined) this.timelines.followRecoveries();
    else this.#lastServerFault = undefined;
  }

  /** Runs a non-idempotent statement. It is retried only if it certainly had no effect. */
  write(text: string, parameters: readonly Parameter[], options: StatementOptions = {}): Promise<StatementResult> {
    return this.#retry(RETRY_ALWAYS, text, parameters, options);
  }

  /** Runs a read or an idempotent write. */
  query(text: string, parameters: readonly Parameter[], options: StatementOptions = {}): Promise<StatementResult> {
    return this.#retry(RETRY_IF_IDEMPOTENT, text, parameters, options);
  }

  /**
   * Like {@linkcode StatementRunner.query}, but throws a `StoreError` for a fault.
   *
   * @param action Describes the statement in error messages, as in "read an actor".
   */
  async ask(
    action: string,
    text: string,
    values: readonly Parameter[],
    options?: StatementOptions,
  ): Promise<readonly PostgresRow[]> {
    const { rows, fault } = await this.query(text, values, options);
    if (rows === undefined) throw this.errorOf(action, fault);
    return rows;
  }

  /** The error for an action that has failed. */
  errorOf(action: string, fault: StatementFault): Error {
    return storeError(`Cannot ${action} in ${this.name}`, fault);
  }

  /** The error for a store that cannot be opened. */
  openError(reason: StoreErrorReason, why: string, options?: ErrorOptions): StoreError {
    return new StoreError(reason, `Cannot open ${this.name}: ${why}`, options);
  }

  /** Runs a long, non-idempotent statement, without retries. */
  async writeLong(text: string, parameters: readonly Parameter[]): Promise<StatementResult> {
    const connection = await this.#pool.connect();
    if ("fault" in connection) return connection;
    return await this.#pool.runAndRelease(connection, {
      text,
      parameters,
      isPrepared: false,
      timeoutMs: BULK_TIMEOUT_MS,
    });
  }

  /** Reserves a connection for a long transaction, outside the concurrency limits. Its statements are not retried. */
  async session(action: string): Promise<TransactionSession> {
    const connection = await this.#pool.connect(true);
    if ("fault" in connection) throw this.errorOf(action, connection.fault);
    const limits = { isPrepared: false, timeoutMs: this.#options.timeoutMs };
    let running: Promise<StatementResult> | undefined;
    let closing: Promise<void> | undefined;
    const close = async (): Promise<void> => {
      const fault = (await running)?.fault;
      if (fault !== undefined) connection.destroy();
      else await this.#pool.runAndRelease(connection, { text: "rollback", parameters: [], ...limits });
    };
    return {
      run: async (text, parameters = []) => {
        // After `close`, the pool may have given the connection to another user.
        if (closing !== undefined) throw new StoreError("closed", `Cannot ${action} in ${this.name}: it has ended`);
        const { rows, fault } = await (running = this.#pool.run(connection, { text, parameters, ...limits }));
        if (rows === undefined) throw this.errorOf(action, fault);
        return rows;
      },
      close: () => closing ??= close(),
    };
  }

  /** Stops retrying, so that waiting callers get at most one further attempt. */
  async stopRetrying(): Promise<void> {
    this.#isClosing = true;
    await this.#monitor.stop();
  }

  /** Detaches from the client without closing it. */
  leave(): void {
    this.#pool.leave();
    this.#reports.close();
  }

  async #retry(
    retryableOutcomes: readonly StatementOutcome[],
    text: string,
    parameters: readonly Parameter[],
    { category = "chores", since, originOf, mayBeStale }: StatementOptions,
  ): Promise<StatementResult> {
    const { clock } = this.#options;
    const deadline = (since ?? clock.now()) + this.#options.timeoutMs;
    const length = lengthOf(parameters);
    let isRepeated = false;
    for (let timeoutMs = 0;;) {
      timeoutMs = Math.max(timeoutMs, this.#uploads.timeoutFor(length, clock.now()));
      const { outage } = this.#monitor;
      if (outage !== undefined) await this.#resolvesWithin(outage.over, deadline - clock.now());
      const isPrepared = this.#usesPreparedStatements && category !== "chores";
      const { current, followsRecoveries } = this.timelines;
      const check = originOf && ((rows: readonly PostgresRow[]) => this.timelines.follow(originOf(rows), current));
      const attempt = { text: this.timelines.adapt(text), parameters, isPrepared, timeoutMs, check, mayBeStale };
      const result = this.#outageResult ?? await this.#runInCategory(category, deadline, attempt);
      if (result.rows !== undefined) return isRepeated ? { ...result, isRepeated } : result;
      const { outcome, remedy } = result.fault;
      isRepeated ||= outcome === "lost" || result.fault === FALSE_REPLAY_POSITION;
      if (followsRecoveries && this.timelines.fallsBackAfter(result.fault)) continue;
      if (
        followsRecoveries && mayBePositionRefusal(text, result.fault) && await this.#refusesReplayPosition(deadline)
      ) {
        this.timelines.fallBackAfterRefusal(result.fault);
        // Retry only after "failed". After any other outcome, the statement may have had an effect.
        if (outcome === "failed") continue;
      }
      const isServerFault = outcome === "failed" || outcome === "misdirected" || remedy !== undefined;
      if (isServerFault) this.#lastServerFault = { fault: result.fault, at: clock.now() };
      if (this.isOpening && outcome === "unsent" && remedy !== undefined) return result;
      if (outcome === "unprepared" && isPrepared) this.#usesPreparedStatements = false;
      else if (outcome === "misdirected" && this.#mayFindPrimary()) continue;
      else if (!retryableOutcomes.includes(outcome) || this.#isClosing || clock.now() >= deadline) return result;
      // Double the timeout for the retry, in case the response was large and the connection not dead.
      else if (outcome === "lost") timeoutMs = Math.max(timeoutMs, Math.min(2 * timeoutMs, deadline - clock.now()));
    }
  }

  /**
   * Finds out whether a statement has failed because the server refuses to report its replay position; see
   * `timelines.ts`. That statement's `deadline` also limits the probe.
   */
  async #refusesReplayPosition(deadline: number): Promise<boolean> {
    this.#positionProbe ??= this.query(RECOVERY_PROBE, [], { since: deadline - this.#options.timeoutMs })
      .finally(() => this.#positionProbe = undefined);
    const { fault } = await this.#positionProbe;
    // Any other failure, such as a rejected password, must not switch the detection of recoveries off.
    if (fault?.code !== PROBE_REFUSED) return false;
    // The store works without the position, so the probe's failure is not reported to callers.
    this.#lastServerFault = undefined;
    return true;
  }

  #warnOfFallback(why: string): void {
    const message =
      `${this.name}: ${why}. From now on, this process notices a restart of the server only by its start ` +
      "time, which stays the same when the server recovers from the crash of one backend";
    this.#reports.warn({ code: "postgres-setup", subject: this.name, message });
  }

  #warnOfSlowLink(): void {
    const message =
      `${this.name}: large statements have timed out, because the link or the server is slow. They now get ` +
      "more time or fewer rows, so a dead connection may be noticed later. Store large values elsewhere, or move closer " +
      "to the database";
    this.#reports.warn({ code: "slow-link", subject: this.name, message });
  }

  get #outageResult(): StatementFailure | undefined {
    const { outage } = this.#monitor;
    return outage && { fault: outage.fault };
  }

  /**
   * Counts a connection that is read-only or leads to a former primary, and returns whether to try another. It allows
   * one try per connection of the pool, because all of them may lead to the wrong server.
   */
  #mayFindPrimary(): boolean {
    const { client, clock, timeoutMs } = this.#options;
    if (clock.now() - this.#misdirected.since >= timeoutMs) this.#misdirected = { count: 0, since: clock.now() };
    return this.#misdirected.count++ < client.size;
  }

  async #runInCategory(
    category: StatementCategory,
    deadline: number,
    attempt: StatementAttempt,
  ): Promise<StatementResult> {
    const acquired: Semaphore[] = [];
    const release = (): void => acquired.forEach((permit) => permit.release());
    for (const permit of this.#permits.get(category)!) {
      const queued = permit.acquire();
      const fault = queued && await this.#waitForPermit(queued, deadline);
      if (fault !== undefined) {
        queued!.then(() => permit.release());
        release();
        return { fault };
      }
      acquired.push(permit);
    }
    const connection = this.#outageResult ?? await this.#pool.connectFor(attempt);
    const sentAt = this.#options.clock.now();
    const result = "fault" in connection ? connection : await this.#pool.runAndRelease(connection, attempt);
    const { fault } = result;
    const upload = { length: lengthOf(attempt.parameters), sentAt, endedAt: this.#options.clock.now() };
    if (fault === undefined) this.#uploads.succeeded(upload);
    else if (fault.outcome === "lost" && upload.endedAt - sentAt >= attempt.timeoutMs) this.#uploads.timedOut(upload);
    if (fault?.outcome === "lost") this.#monitor.failed(fault, { text: attempt.text, sentAt, ended: release });
    else {
      if (fault !== undefined && isOutage(fault)) this.#monitor.failed(fault);
      release();
    }
    return result.rows === undefined ? result : { rows: result.rows, sentAt };
  }

  /**
   * Waits for a permit. Past the `deadline`, it returns a fault if abandoned statements are holding permits. Otherwise
   * the server is only busy, so it keeps waiting.
   */
  async #waitForPermit(queued: Promise<void>, deadline: number): Promise<StatementFault | undefined> {
    for (
      let ms = deadline - this.#options.clock.now();
      !await this.#resolvesWithin(queued, ms);
      ms = this.#pool.responseTimeoutMs
    ) {
      const { congestion } = this.#monitor;
      if (congestion !== undefined) return congestion;
    }
    return undefined;
  }

  /** Whether a promise resolves within `ms`. */
  async #resolvesWithin(promise: Promise<void>, ms: number): Promise<boolean> {
    const delay = new Delay(this.#options.clock, Math.max(0, ms));
    const isInTime = await Promise.race([promise.then(() => true), delay.over.then(() => false)]);
    delay.end();
    return isInTime;
  }
}

function lengthOf(parameters: readonly Parameter[]): number {
  let length = 0;
  for (const value of parameters) length += value?.length ?? 0;
  return length;
}
