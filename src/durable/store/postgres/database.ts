/**
 * Runs statements on PostgreSQL. During a restart or failover the server is unreachable for some seconds; statements
 * that are safe to retry are retried when it is back.
 * @module
 */

import type { Clock } from "../../../clock.ts";
import { Semaphore } from "../../../internal/semaphore.ts";
import type { Client, Parameter, Row, RunOptions } from "./client.ts";
import { type Fault, faultOf, type StatementOutcome, storeError } from "./store_error.ts";

/** The first pause between probes of an unreachable server, in ms. It doubles with each probe. */
const PAUSE_MIN_MS = 20;

/** The longest pause between probes, which bounds how late a recovery is noticed. */
const PAUSE_MAX_MS = 500;

/** A connection that is silent for this fraction of the time-out is considered dead. */
const SILENCE = 1 / 4;

/** The most concurrent statements besides commits, to leave connections for the program. */
const ASKS_MAX = 3;

/** The time-out of bulk statements: migrations and imports. */
const LONG_MS = 3_600_000;

/** Outcomes after which any statement can be retried, because it had no effect. */
const RETRY_ALWAYS: readonly StatementOutcome[] = ["unsent", "again"];

/** Outcomes after which an idempotent statement can be retried. */
const RETRY_IF_IDEMPOTENT: readonly StatementOutcome[] = [...RETRY_ALWAYS, "lost"];

/** What a {@linkcode Database} needs. */
export interface DatabaseOptions {
  readonly client: Client;
  readonly clock: Clock;
  /** How long to wait for an answer, including retries. */
  readonly timeoutMs: number;
}

/** How a statement is run. */
export interface AskOptions {
  /** Whether to avoid a cached query plan. */
  readonly isPlannedAnew?: boolean;
  /** Whether it reads an actor. */
  readonly isLoad?: boolean;
}

/** The result of a statement: its rows, or a fault. */
export type Answer = { readonly rows: readonly Row[]; readonly fault?: undefined } | Failed;

interface Failed {
  readonly rows?: undefined;
  readonly fault: Fault;
}

/** Runs statements with time-outs and retries. */
export class Database {
  /** The name for error messages. */
  name = "PostgreSQL";
  readonly #options: DatabaseOptions;
  readonly #asks: Semaphore = new Semaphore(ASKS_MAX);
  /** Loads queue here first, so that other statements, such as the heartbeat, wait for only a few of them. */
  readonly #loads: Semaphore = new Semaphore(ASKS_MAX);
  /** Whether to prepare statements. PgBouncer before 1.21 loses them in transaction pooling mode. */
  #isPrepared = true;
  /** Set while the server is unreachable: the fault that all callers get, and the running probe loop. */
  #outage: { readonly answer: Failed; readonly search: Promise<void> } | undefined;
  #isClosing = false;

  /** Connects when it is first asked. */
  constructor(options: DatabaseOptions) {
    this.#options = options;
  }

  /** Runs a statement that must not be done twice. */
  write(text: string, parameters: readonly Parameter[]): Promise<Answer> {
    return this.#retry(RETRY_ALWAYS, (options) => this.#once(text, parameters, options));
  }

  /**
   * Runs a read or an idempotent write.
   *
   * @param action What it is for, as in "read an actor".
   * @throws {StoreError} When it cannot be done.
   */
  async ask(
    action: string,
    text: string,
    parameters: readonly Parameter[],
    { isPlannedAnew = false, isLoad = false }: AskOptions = {},
  ): Promise<readonly Row[]> {
    const answer = await this.#retry(RETRY_IF_IDEMPOTENT, (options) => {
      const isPrepared = options.isPrepared && !isPlannedAnew;
      const run = () =>
        this.#asks.run(async () =>
          this.#outage?.answer ?? await this.#once(text, parameters, { ...options, isPrepared })
        );
      return isLoad ? this.#loads.run(run) : run();
    });
    if (answer.rows !== undefined) return answer.rows;
    throw storeError(`Cannot ${action} in ${this.name}`, answer.fault);
  }

  /** Runs a statement that takes long, and must not be done twice. */
  writeLong(text: string, parameters: readonly Parameter[]): Promise<Answer> {
    return this.#once(text, parameters, { isPrepared: false, timeoutMs: LONG_MS });
  }

  /** Stops retrying, so that waiting callers get their errors without further attempts. */
  async stopRetrying(): Promise<void> {
    this.#isClosing = true;
    await this.#outage?.search;
  }

  /** Detaches from the client without closing it. */
  leave(): void {
    this.#options.client.leave();
  }

  async #retry(repeated: readonly StatementOutcome[], run: (options: RunOptions) => Promise<Answer>): Promise<Answer> {
    const { clock, timeoutMs } = this.#options;
    const end = clock.now() + timeoutMs;
    for (;;) {
      await this.#untilReachable(end);
      const isPrepared = this.#isPrepared;
      const answer = this.#outage?.answer ?? await run({ isPrepared, timeoutMs: timeoutMs * SILENCE });
      if (answer.rows !== undefined) return answer;
      const { outcome } = answer.fault;
      if (outcome === "unsent" || outcome === "lost") this.#startProbing(answer.fault);
      if (outcome === "unprepared" && isPrepared) this.#isPrepared = false;
      else if (!repeated.includes(outcome) || this.#isClosing || clock.now() >= end) return answer;
    }
  }

  /** Waits until the server is reachable, but not beyond `end`. */
  async #untilReachable(end: number): Promise<void> {
    if (this.#outage === undefined) return;
    const { clock } = this.#options;
    const late = Promise.withResolvers<void>();
    const timer = clock.schedule(Math.max(0, end - clock.now()), late.resolve);
    await Promise.race([this.#outage.search, late.promise]);
    timer.cancel();
  }

  /**
   * Starts one probe loop for all callers. No other statement is sent meanwhile, because a client that fails often
   * backs off for a long time before it reconnects.
   */
  #startProbing(fault: Fault): void {
    if (this.#outage !== undefined || this.#isClosing) return;
    const search = this.#probe().finally(() => this.#outage = undefined);
    this.#outage = { answer: { fault: { ...fault, outcome: "unsent" } }, search };
  }

  async #probe(): Promise<void> {
    const { clock, timeoutMs } = this.#options;
    for (let pauseMs = PAUSE_MIN_MS; !this.#isClosing; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
      await new Promise<void>((resolve) => void clock.schedule(pauseMs, resolve));
      const answer = await this.#once("select 1", [], { isPrepared: false, timeoutMs: timeoutMs * SILENCE });
      // Any other error shows that the server is reachable.
      if (answer.rows !== undefined || !RETRY_IF_IDEMPOTENT.includes(answer.fault.outcome)) return;
    }
  }

  async #once(text: string, parameters: readonly Parameter[], options: RunOptions): Promise<Answer> {
    const { client, clock } = this.#options;
    const { timeoutMs } = options;
    const late = Promise.withResolvers<never>();
    const timer = clock.schedule(timeoutMs, () => {
      late.reject(new Error(`it gave no answer within ${Math.round(timeoutMs)} ms`));
    });
    try {
      return { rows: await Promise.race([client.run(text, parameters, options), late.promise]) };
    } catch (error) {
      return { fault: faultOf(error) };
    } finally {
      timer.cancel();
    }
  }
}
