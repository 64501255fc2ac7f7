/**
 * Runs a step or its undo, and retries it until it has an outcome.
 * @module
 */

import type { ClockTimer } from "../../../clock.ts";
import { backoffMs } from "../../../internal/backoff.ts";
import type { Deadlines } from "../../../internal/deadlines.ts";
import type { Handling } from "../../../internal/instrument.ts";
import type { Semaphore } from "../../../internal/semaphore.ts";
import { failUnheard } from "../../../internal/unheard.ts";
import {
  BACKOFF_LOADED_MS,
  BACKOFF_UNSTORED_MS,
  CRASHES_MAX,
  QUARANTINE_MIN_MS,
  REPORTED_TRIES_MIN,
  RESTARTS_TRUSTED,
  RETRY,
  RETRY_SLACK_MS,
  STEP_TIMEOUT_MS,
} from "../../common/limits.ts";
import type { AnsweredId } from "../../store/turn.ts";
import type { StepContext, StepOptions } from "../api/code.ts";
import { describe, HeldError, stackOf } from "../api/errors.ts";
import type { Warning } from "../api/warning.ts";
import type { StepResult } from "../history/commands.ts";
import { encodeCause } from "../history/refusal.ts";
import type { Tries } from "../history/tries.ts";
import { Try, type TryHost, type TryOwner } from "./try.ts";
import { backoffAfter, judgeError, resultOf, type TryResult } from "./try_result.ts";

/** What a task needs. */
export interface TaskHost extends TryHost {
  /** Lets one task at a time run of those that may have killed a process. */
  readonly quarantine: Semaphore;
  /** The time of the store, in ms since 1970. */
  now(): number;
  /** Whether each retry must be booked with the queue of the kind. */
  readonly countsRetries: boolean;
  /** Counts a retry for the rate of that queue. Resolves with the time at which it may begin. */
  bookRetry(): Promise<number>;
  /** Returns nothing if a try may begin now. Otherwise resolves when it is worth asking again. */
  blocked(): Promise<unknown> | undefined;
  /** Stores what is known of the tries of a task. Never rejects. */
  note(task: Task, spent: readonly AnsweredId[]): Promise<unknown>;
  /** Reports the start of a try to telemetry. */
  trying(task: Task, attempt: number): Handling | undefined;
  /** Times how long an error may stay unhandled. */
  readonly deadlines: Deadlines;
  /** Reports an error that the outcome of the task does not show. */
  report(task: Task, error: unknown): void;
  /** Reports a warning about the workflow. */
  warn(warning: Warning): void;
  /** Reports a failed try. */
  tryFailed(task: Task, error: unknown): void;
  /** Reports that the task waits for something else than its own code, and so can make room for another. */
  idles(task: Task): void;
  /** Reports that the task needs no process until its `retryAt`, or that this time is over. */
  sleeps(task: Task, isAsleep: boolean): void;
  /** Reports that the task has stopped until it is settled manually. */
  holds(task: Task, error: HeldError): void;
}

/** What is to be done. */
export interface TaskOptions {
  readonly step: string;
  readonly isUndo: boolean;
  /** Marks the undo of a step that has no result. */
  readonly hasNoResult?: true | undefined;
  readonly idempotencyKey: string;
  readonly run: (ctx: StepContext) => unknown;
  readonly triesMax: number;
  /** Ms after which a try is given up. */
  readonly timeout: number;
  readonly backoff: StepOptions<unknown>["backoff"];
  /** What is stored of earlier tries. */
  readonly tries: Tries | undefined;
  /** Whether an earlier run may have tried it. */
  readonly isResumed: boolean;
}

const NO_TRIES: Tries = {};

/** The tries of one step or undo in this process. */
export class Task implements TryOwner {
  readonly step: string;
  readonly isUndo: boolean;
  readonly idempotencyKey: string;
  /** Resolves with the outcome, or with `undefined` if the task is given up. Never settles after `stop`. */
  readonly ended: Promise<StepResult | undefined>;
  readonly #end: (result: StepResult | undefined) => void;
  readonly #host: TaskHost;
  readonly #options: TaskOptions;
  #tries: Tries;
  #kept: Map<string, AnsweredId> | undefined;
  #try: Try | undefined;
  /** The try that `giveUp` has aborted. */
  #lastTry: Try | undefined;
  #running: Promise<unknown> | undefined;
  /** What it waits for between tries, or the end of its quarantine. */
  #timer: ClockTimer | undefined;
  #isInQuarantine = false;
  #hasBegun = false;
  #isOver = false;
  #isGivenUp = false;
  #triesMax: number;
  /** Whether a try has failed, and the next has not begun. */
  #isBetweenTries: boolean;
  /** The time limits of aborted tries whose code is still running. The outcome waits for them. */
  #lingering: Set<ClockTimer> | undefined;
  #outcome: { readonly result: StepResult | undefined } | undefined;

  /** Starts as soon as the host lets it. */
  constructor(host: TaskHost, options: TaskOptions) {
    this.#host = host;
    this.#options = options;
    this.step = options.step;
    this.isUndo = options.isUndo;
    this.idempotencyKey = options.idempotencyKey;
    this.#tries = options.tries ?? NO_TRIES;
    this.#triesMax = options.triesMax;
    this.#isBetweenTries = this.#failures > 0;
    const { promise, resolve } = Promise.withResolvers<StepResult | undefined>();
    this.ended = promise;
    this.#end = resolve;
    this.#run();
  }

  /** What is known of its tries. */
  get tries(): Tries {
    return this.#tries;
  }

  /** The idempotency records that durable actors need only until this task has ended. */
  get kept(): Iterable<AnsweredId> {
    return this.#kept?.values() ?? [];
  }

  /** Whether this process has begun a try. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** Whether it certainly has had no effect. */
  get isUntried(): boolean {
    return !this.#hasBegun && !this.#options.isResumed;
  }

  /** Resolves when the current try has ended; undefined if there is none. */
  get running(): Promise<unknown> | undefined {
    return this.#try && this.#running;
  }

  /** Whether it has ended or was stopped. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Completes the task without its code. Returns `false` if it has already ended. */
  settle(result: StepResult): boolean {
    if (this.#isOver) return false;
    this.stop(new Error("The step was settled by hand"));
    this.#end(result);
    return true;
  }

  /** Aborts the current try, and ends the task as if that had been the last. A result that it still returns counts. */
  giveUp(reason: Error): void {
    if (this.#isOver) return;
    this.#abort(reason);
    this.#lastTry = this.#try;
    if (this.#try !== undefined) this.#linger(this.#try);
    this.#finish(undefined);
  }

  /** Makes the current try the last. Between tries, gives the task up. */
  endRetries(): void {
    if (this.#isBetweenTries) this.giveUp(new Error("The workflow no longer retries this step"));
    else this.#triesMax = Math.min(this.#triesMax, this.#failures + 1);
  }

  /** Stops the task. */
  stop(reason: Error): void {
    this.#abort(reason);
    this.#lingering?.forEach((timer) => timer.cancel());
    this.#lingering = undefined;
  }

  #abort(reason: Error): void {
    this.#isOver = true;
    this.#host.sleeps(this, false);
    this.#try?.abort(reason);
    this.#timer?.cancel();
    this.#leaveQuarantine();
  }

  /** Stores changes to what is known of its tries. */
  note(changes: Tries, spent: readonly AnsweredId[] = []): Promise<unknown> {
    this.#tries = { ...this.#tries, ...changes };
    return this.#host.note(this, spent);
  }

  /** See {@linkcode TryOwner.sending}. */
  sending(id: AnsweredId): void {
    // Only its record keeps a duplicate from being handled, and the step may end before the duplicate arrives.
    if (this.#options.isResumed || this.#failures > 0) this.#kept?.delete(`${id.id} ${id.stream}`);
    else this.answered(id);
  }

  /** See {@linkcode TryOwner.answered}. */
  answered(id: AnsweredId): void {
    (this.#kept ??= new Map()).set(`${id.id} ${id.stream}`, id);
  }

  /** See {@linkcode TryOwner.idles}. */
  idles(): void {
    this.#host.idles(this);
  }

  /** See {@linkcode TryOwner.mayGoUnheard}. */
  mayGoUnheard(error: unknown): void {
    const tell = (cause: unknown) =>
      this.#host.report(this, new Error("It has not awaited a message that failed", { cause }));
    failUnheard(this.ended, error, { deadlines: this.#host.deadlines, tell }, true);
  }

  /** See {@linkcode TryOwner.succeededLate}. */
  succeededLate(): void {
    if (!this.#isGivenUp) return;
    const text = "It has succeeded after it was given up, so its undo may have come too early: pass on its signal";
    this.#host.report(this, new Error(text));
  }

  async #run(): Promise<void> {
    const { crashes = 0, restarts = 0 } = this.#tries;
    if (crashes >= CRASHES_MAX) return this.#host.holds(this, crashError(this.step, restarts + 1));
    while (this.#failures < this.#triesMax) {
      if (this.#tries.retryAt !== undefined) await this.#sleepUntil(this.#tries.retryAt);
      if (this.#failures > 0 && this.#host.countsRetries) await this.#awaitRate();
      const admission = this.#admit();
      if (admission !== undefined) await admission;
      if (this.#isOver) return this.#host.permits.release();
      this.#isBetweenTries = false;
      const attempt = this.#try = new Try(this.#host, this);
      const result = await (this.#running = this.#attempt(attempt));
      this.#try = undefined;
      // Code that has timed out without a look at its signal cannot be expected to stop.
      if (attempt.hasSignal && !this.#isOver) this.#linger(attempt);
      this.#leaveQuarantine();
      const flushed = attempt.sends?.flushed;
      if (flushed !== undefined) await flushed;
      if (this.#isOver) return;
      if (!("error" in result)) return this.#finish(result);
      if (result.error instanceof HeldError) return this.#hold(result.error);
      const failures = this.#failures + 1;
      const pauseMs = failures < this.#triesMax ? backoffAfter(this.#options, failures, result.error) : undefined;
      const isLong = typeof pauseMs === "number" && pauseMs > BACKOFF_UNSTORED_MS;
      const retryAt = isLong ? Math.ceil(this.#host.now() + pauseMs) : undefined;
      this.#isBetweenTries = !(pauseMs instanceof HeldError);
      await this.#noteFailure(result.error, attempt, retryAt);
      if (this.#isOver) return;
      if (pauseMs instanceof HeldError) return this.#hold(pauseMs);
      if (pauseMs !== undefined && !isLong) await this.#wait(pauseMs);
    }
    this.#finish(undefined);
  }

  /** Never resolves if the task stops meanwhile. */
  #wait(ms: number): Promise<void> {
    return new Promise((resume) => this.#timer = this.#host.clock.schedule(Math.max(0, ms), resume));
  }

  /** Waits for the end of a stored back-off. The run may end meanwhile; then the journal's timer starts another. */
  async #sleepUntil(retryAt: number): Promise<void> {
    const leftMs = retryAt - this.#host.now();
    if (leftMs > 0) await this.#wait(Math.min(leftMs, BACKOFF_LOADED_MS));
    if (leftMs > BACKOFF_LOADED_MS && !this.#isOver) {
      this.#host.sleeps(this, true);
      await this.#wait(retryAt - this.#host.now());
      this.#host.sleeps(this, false);
    }
    if (!this.#isOver) await this.note({ retryAt: undefined });
  }

  /**
   * Waits until the rate of its queue allows a retry. A time that was missed, as in a pause or in downtime, is booked
   * again, because many retries would otherwise begin at once.
   */
  async #awaitRate(): Promise<void> {
    const host = this.#host;
    let at = this.#tries.bookedAt;
    while (!this.#isOver) {
      const blocked = host.blocked();
      if (blocked !== undefined) await blocked;
      else if (at === undefined || at < host.now() - RETRY_SLACK_MS) at = await this.#book();
      else if (at <= host.now()) return;
      else if (at - host.now() <= BACKOFF_UNSTORED_MS) await this.#wait(at - host.now());
      else {
        await this.note({ retryAt: Math.ceil(at), bookedAt: at });
        await this.#sleepUntil(Math.ceil(at));
      }
    }
  }

  /** The time for the next try; undefined if the task has ended. The queue may be moving to another node. */
  async #book(): Promise<number | undefined> {
    for (let failures = 1;; failures++) {
      try {
        // The reply may have taken long, and a time that has passed by then was not missed.
        return Math.max(await this.#host.bookRetry(), this.#host.now());
      } catch (cause) {
        if (this.#isOver) return undefined;
        const error = new Error("Its retry waits, because the queue of its kind cannot be asked", { cause });
        if (failures >= REPORTED_TRIES_MIN) this.#host.report(this, error);
        await this.#wait(backoffMs(failures, RETRY));
      }
    }
  }

  get #failures(): number {
    return this.#tries.failures ?? 0;
  }

  #finish(result: StepResult | undefined): void {
    this.#isOver = true;
    if (this.#lingering?.size) return void (this.#outcome = { result });
    result ??= this.#lateResult();
    this.#isGivenUp = result === undefined;
    this.#end(result);
  }

  /** The result of the aborted try. Code that returns nothing may just have obeyed its signal. */
  #lateResult(): StepResult | undefined {
    const attempt = this.#lastTry;
    if (attempt?.returned === undefined || attempt.fault !== undefined) return undefined;
    try {
      return resultOf(this, attempt.returned);
    } catch (error) {
      return void this.#host.report(this, error);
    }
  }

  /** Keeps an aborted try from running beside the undo or whatever follows the step, for one more `timeout`. */
  #linger({ aborted }: Try): void {
    if (aborted === undefined) return;
    const timeout = this.#options.timeout === Infinity ? STEP_TIMEOUT_MS : this.#options.timeout;
    const release = (): void => {
      timer.cancel();
      if (this.#lingering?.delete(timer) && this.#outcome !== undefined) this.#finish(this.#outcome.result);
    };
    const expire = (): void => {
      const text =
        `A try is still running ${timeout} ms after it was aborted, and the workflow goes on: obey its signal`;
      if (this.#outcome !== undefined) this.#host.report(this, new Error(text));
      release();
    };
    const timer: ClockTimer = this.#host.clock.schedule(timeout, expire);
    (this.#lingering ??= new Set()).add(timer);
    aborted.then(release);
  }

  #hold(error: HeldError): void {
    // The process has survived the try, so the step is no suspect. The note also records that an undo has begun.
    if (this.#tries.restarts !== undefined || this.isUndo) this.note({ restarts: undefined, crashes: undefined });
    this.#host.holds(this, error);
  }

  /** Takes a permit for the next try. Returns a promise only if that needs waiting. */
  #admit(): Promise<void> | undefined {
    const { isResumed, tries } = this.#options;
    if (isResumed && !this.#hasBegun && tries?.retryAt === undefined) return this.#resume();
    return this.#acquire();
  }

  #acquire(): Promise<void> | undefined {
    const blocked = this.#isOver ? undefined : this.#host.blocked();
    if (blocked !== undefined) return blocked.then(() => this.#acquire());
    return this.#host.permits.acquire()?.then(() => {
      if (this.#isOver || this.#host.blocked() === undefined) return undefined;
      this.#host.permits.release();
      return this.#acquire();
    });
  }

  /**
   * Prepares the first try after another run. The step may be what killed that process, but so may any other that was
   * running. After a few restarts each suspect therefore runs alone for a while, and only a death within that time
   * counts against it. The time grows with each restart, so that a step that kills slowly is found too.
   */
  async #resume(): Promise<void> {
    const { restarts = 0, crashes = 0 } = this.#tries;
    const isSuspect = restarts >= RESTARTS_TRUSTED;
    if (isSuspect) await this.#enterQuarantine();
    await this.#acquire();
    if (this.#isOver) return;
    // Once the run has stopped, the note never settles, and the permit must still be given back.
    const stopped = new Promise((resolve) => this.#timer = { cancel: () => resolve(undefined) });
    await Promise.race([this.note({ restarts: restarts + 1, crashes: isSuspect ? crashes + 1 : undefined }), stopped]);
    if (!isSuspect || this.#isOver) return;
    this.#timer = this.#host.clock.schedule(QUARANTINE_MIN_MS * 4 ** (restarts - RESTARTS_TRUSTED), () => {
      this.note({ crashes: undefined }).then(() => this.#leaveQuarantine());
    });
  }

  async #enterQuarantine(): Promise<void> {
    for (let blocked; (blocked = this.#host.blocked()) !== undefined;) await blocked;
    await this.#host.quarantine.acquire();
    this.#isInQuarantine = true;
    if (this.#isOver) this.#leaveQuarantine();
  }

  #leaveQuarantine(): void {
    if (!this.#isInQuarantine) return;
    this.#isInQuarantine = false;
    this.#timer?.cancel();
    this.#host.quarantine.release();
  }

  async #attempt(attempt: Try): Promise<TryResult> {
    const { run, timeout } = this.#options;
    this.#hasBegun = true;
    const handling = this.#host.trying(this, this.#failures + 1);
    try {
      const call = () => attempt.run(run, timeout);
      const value = await (handling === undefined ? call() : handling.run(call));
      if (attempt.fault !== undefined) throw attempt.fault;
      const result = resultOf(this, value);
      handling?.succeeded();
      return result;
    } catch (error) {
      handling?.failed(error);
      try {
        return judgeError(this, attempt.fault ?? error);
      } catch (error) {
        return { error };
      }
    } finally {
      attempt.close();
      const deviation = attempt.sends?.deviation;
      if (deviation !== undefined) this.#host.warn(deviation);
    }
  }

  #noteFailure(error: unknown, attempt: Try, retryAt: number | undefined): Promise<unknown> {
    const { tries, spent = [] } = attempt.sends?.afterFailure() ?? {};
    for (const { id, stream } of spent) this.#kept?.delete(`${id} ${stream}`);
    const mayLackResult = this.#options.hasNoResult && error instanceof TypeError;
    const text = mayLackResult ? `${describe(error)}. ${noResultRemark(this.step)}` : describe(error);
    const stack = text === this.#tries.error ? undefined : stackOf(error);
    const failure = { failures: this.#failures + 1, error: text, thrown: encodeCause(error, text), stack };
    const noted = this.note(
      { ...tries, ...failure, crashes: undefined, retryAt, bookedAt: undefined },
      spent,
    );
    this.#host.tryFailed(this, error);
    return noted;
  }
}

/** The type of an undo does not always say that it may get `undefined`, so the status does. */
function noResultRemark(step: string): string {
  return `The undo of "${step}" got undefined, because the step has no result`;
}

function crashError(step: string, deaths: number): HeldError {
  return new HeldError(`the process has died ${deaths} times while "${step}" was running: call retry() or skip()`);
}
