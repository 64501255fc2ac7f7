/**
 * Runs a step or its undo, and retries it until it has an outcome.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { isRejection } from "../../errors.ts";
import { textOf } from "../../internal/error_text.ts";
import type { Handling } from "../../internal/instrument.ts";
import type { Semaphore } from "../../internal/semaphore.ts";
import type { AnyMessage } from "../../message.ts";
import { encode } from "../actor/state.ts";
import { KeyedRef } from "../entity_ref.ts";
import type { Routes } from "../host/routes.ts";
import type { Shard } from "../host/shard.ts";
import { checkKey, type Entity } from "../kind.ts";
import { RESULT_LENGTH_MAX, RETRY } from "../limits.ts";
import { type AnsweredId, streamOf } from "../store/turn.ts";
import { lengthOf, type StepResult } from "./commands.ts";
import type { StepContext } from "./kind.ts";
import { refusalOf } from "./refusal.ts";
import { HeldError } from "./replay.ts";

/** Why a step has no answer yet, and how often it was tried. */
export interface StepFailure {
  readonly step: string;
  readonly error: string;
  readonly tries: number;
}

/** What a task needs. */
export interface TaskHost {
  readonly shard: Shard;
  readonly clock: Clock;
  /** Limits concurrent steps. Each try takes a permit. */
  readonly permits: Semaphore;
  /** Reports the start of a try to telemetry. */
  trying(step: string, isUndo: boolean, attempt: number): Handling | undefined;
  /** Reports a failed try. */
  tryFailed(failure: StepFailure): void;
  /** Reports that the task has stopped until it is settled manually. */
  holds(step: string, error: HeldError): void;
}

/** What is to be done. */
export interface TaskOptions {
  readonly step: string;
  readonly isUndo: boolean;
  readonly idempotencyKey: string;
  readonly run: (ctx: StepContext) => unknown;
  readonly tries: number;
  /** Ms after which a try is given up. */
  readonly timeout: number;
}

/** See the module. */
export class Task {
  /** The idempotency records that durable actors keep in case this task is retried. */
  kept: Map<string, AnsweredId> | undefined;
  readonly #host: TaskHost;
  readonly #options: TaskOptions;
  readonly #ended: (answer: StepResult | undefined) => void;
  /** Interrupts the current try or backoff. */
  #interrupt: ((reason: Error) => void) | undefined;
  #isOver = false;

  /** Starts at once. `ended` receives the outcome, or `undefined` if the task runs out of tries. */
  constructor(host: TaskHost, options: TaskOptions, ended: (answer: StepResult | undefined) => void) {
    this.#host = host;
    this.#options = options;
    this.#ended = ended;
    this.#run();
  }

  /** Completes the task manually with this value. Returns `false` if it has already ended. */
  settle(value: string | undefined): boolean {
    if (this.#isOver) return false;
    this.stop(new Error("The step was settled by hand"));
    this.#ended({ value });
    return true;
  }

  /** Stops the task without calling `ended`. */
  stop(reason: Error): void {
    this.#isOver = true;
    this.#interrupt?.(reason);
  }

  async #run(): Promise<void> {
    const { step, isUndo, tries } = this.#options;
    let pauseMs = RETRY.minMs;
    for (let count = 1;; count++) {
      const result = await this.#try(count);
      if (this.#isOver) return;
      if (!("error" in result)) return this.#end(result);
      const { error } = result;
      // The task stays pending until it is settled manually.
      if (error instanceof HeldError) return this.#host.holds(step, error);
      this.#host.tryFailed({ step, error: textOf(error), tries: count });
      if (count >= tries && !isUndo) return this.#end(undefined);
      await this.#pause(pauseMs);
      if (this.#isOver) return;
      pauseMs = Math.min(2 * pauseMs, RETRY.maxMs);
    }
  }

  #end(answer: StepResult | undefined): void {
    this.#isOver = true;
    this.#ended(answer);
  }

  /** Runs one try. A `Rejection` is an outcome; any other error is a failed try. */
  async #try(count: number): Promise<StepResult | { readonly error: unknown }> {
    const { step, isUndo, run } = this.#options;
    const queued = this.#host.permits.acquire();
    if (queued !== undefined) await queued;
    const context = new TryContext(this.#host.shard.routes, this.#options, this);
    let handling: Handling | undefined;
    try {
      if (this.#isOver) return { error: undefined };
      handling = this.#host.trying(step, isUndo, count);
      const call = () => run(context.forUser);
      const result = await this.#waitFor(handling === undefined ? call() : handling.run(call), context);
      // What an undo returns is of no interest.
      const answer = isUndo ? {} : answerOf(step, result);
      handling?.succeeded();
      return answer;
    } catch (error) {
      handling?.failed(error);
      if (!isRejection(error)) return { error };
      return isUndo ? { error: new HeldError(`"${step}" cannot be undone: ${error.message}`) } : refusedBy(step, error);
    } finally {
      context.close();
      this.#host.permits.release();
      this.#interrupt = undefined;
    }
  }

  /** Waits for the result of a try, up to its timeout. */
  #waitFor(result: unknown, context: TryContext): unknown {
    if (typeof (result as PromiseLike<unknown> | undefined)?.then !== "function") return result;
    const { timeout } = this.#options;
    return new Promise((resolve, reject) => {
      const stop = (reason: Error) => {
        timer?.cancel();
        context.abort(reason);
        reject(reason);
      };
      const timer = timeout === Infinity
        ? undefined
        : this.#host.clock.schedule(timeout, () => stop(new Error(`There was no answer within ${timeout} ms`)));
      this.#interrupt = stop;
      (result as PromiseLike<unknown>).then((value) => {
        timer?.cancel();
        resolve(value);
      }, (error) => {
        timer?.cancel();
        reject(error);
      });
    });
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#host.clock.schedule(ms, resolve);
      this.#interrupt = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}

/** The argument of a step. All its members are own properties, so that it can be destructured and spread. */
class UserContext implements StepContext {
  // Shared by all instances. A getter in an object literal would keep the whole run alive until a major collection.
  static readonly #lazySignal: PropertyDescriptor = {
    enumerable: true,
    get(this: UserContext): AbortSignal {
      return this.#source.signal;
    },
  };
  declare readonly signal: AbortSignal;
  readonly idempotencyKey: string;
  readonly at: StepContext["at"];
  readonly #source: TryContext;

  constructor(source: TryContext, idempotencyKey: string, at: StepContext["at"]) {
    this.#source = source;
    this.idempotencyKey = idempotencyKey;
    this.at = at;
    Object.defineProperty(this, "signal", UserContext.#lazySignal);
  }
}

/** What a try can use, until it is over. */
class TryContext {
  readonly forUser: StepContext;
  readonly #options: TaskOptions;
  readonly #task: Task;
  #stop: AbortController | undefined;
  #abortedBy: { readonly reason: Error } | undefined;
  #isOver = false;
  /** How many messages of a type were sent to an actor. */
  #counts: Map<string, number> | undefined;

  constructor(routes: Routes, options: TaskOptions, task: Task) {
    this.#options = options;
    this.#task = task;
    this.forUser = new UserContext(
      this,
      options.idempotencyKey,
      <M extends AnyMessage>(kind: Entity<M>, key: string) => {
        const stream = streamOf(kind.name, checkKey(key));
        return KeyedRef.of<M>(routes, stream, (type) => this.#idOf(type, stream));
      },
    );
  }

  /** Aborts the try's signal. */
  abort(reason: Error): void {
    this.#abortedBy = { reason };
    this.#stop?.abort(reason);
  }

  /** Refuses further sends, because the step's idempotency records may be deleted from now on. */
  close(): void {
    this.#isOver = true;
  }

  /** Created on first use: most steps do not need it, and it costs more than many of them. */
  get signal(): AbortSignal {
    if (this.#stop === undefined) {
      this.#stop = new AbortController();
      if (this.#abortedBy !== undefined) this.#stop.abort(this.#abortedBy.reason);
    }
    return this.#stop.signal;
  }

  /** The idempotency key for the next message of a type to an actor. Every try produces the same sequence. */
  #idOf(type: string, stream: string): string {
    const { step, idempotencyKey } = this.#options;
    if (this.#isOver) throw new TypeError(`Cannot send to /${stream}: this try of "${step}" is over`);
    const name = `${type} ${stream}`;
    const count = (this.#counts?.get(name) ?? 0) + 1;
    (this.#counts ??= new Map()).set(name, count);
    const id = `${type} ${idempotencyKey} ${count}`;
    (this.#task.kept ??= new Map()).set(`${id} ${stream}`, { stream, id });
    return id;
  }
}

/** Encodes a result. If it cannot be stored, the workflow is held: a retry would repeat the step's effect. */
function answerOf(step: string, result: unknown): StepResult {
  let value: string | undefined;
  try {
    value = encode(result, `the result of "${step}"`);
  } catch (error) {
    throw new HeldError((error as Error).message);
  }
  if (value !== undefined && value.length > RESULT_LENGTH_MAX) {
    throw new HeldError(`the result of "${step}" has ${value.length} characters: the limit is ${RESULT_LENGTH_MAX}`);
  }
  return { value };
}

function refusedBy(step: string, error: Parameters<typeof refusalOf>[0]): StepResult | { readonly error: HeldError } {
  try {
    const refusal = refusalOf(error);
    const length = lengthOf({ refusal });
    if (length <= RESULT_LENGTH_MAX) return { refusal };
    const why = `the rejection of "${step}" has ${length} characters: the limit is ${RESULT_LENGTH_MAX}`;
    return { error: new HeldError(why) };
  } catch (cause) {
    return { error: new HeldError((cause as Error).message) };
  }
}
