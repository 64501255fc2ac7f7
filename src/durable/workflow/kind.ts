/**
 * Workflows as users declare and write them.
 * @module
 */

import type { SendOptions } from "../../addr.ts";
import type { Rejection } from "../../errors.ts";
import type { AnyMessage, MessageOfType, Reply } from "../../message.ts";
import type { EntityRef } from "../entity_ref.ts";
import { checkKindName, type Entity, type JsonSafe, type Kind, type MessagesCheck } from "../kind.ts";
import type { OutputItem, OutputOptions } from "../output/reader.ts";
import type { QueueOptions } from "../queue/options.ts";
import type { HistoryOptions, WorkflowHistory } from "./timeline.ts";

/**
 * A kind of workflow: its stored name, and the types of its input, result and messages.
 *
 * @typeParam I The input.
 * @typeParam R The result.
 * @typeParam M The messages that it takes while it runs.
 */
export interface Workflow<in out I, in out R, in out M extends AnyMessage = never> extends Kind {
  /** Distinguishes a workflow from a kind of actor. */
  readonly "~workflow": true;
  /** Phantom: makes the compiler reject a workflow where a kind of actor is expected. */
  readonly "~messages"?: "a workflow is started, and not told what a durable actor is" | undefined;
  /** Phantom: never present at run time. */
  readonly "~types"?: ((input: I, result: R, message: M) => [I, R, M]) | undefined;
}

/**
 * Declares a kind of workflow. Its input, result and messages are stored as JSON, which the compiler checks.
 *
 * @throws {TypeError} If the name is invalid; see {@linkcode entity}.
 *
 * @example
 * ```ts
 * import { workflow } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * const Orders = workflow<{ cents: number }, string>("order"); // takes an order, gives a text
 * assertEquals(Orders.name, "order");
 * ```
 */
export function workflow<I, R = void, M extends AnyMessage = never>(
  name: string & JsonSafe<I> & JsonSafe<R> & ([M] extends [never] ? unknown : MessagesCheck<M>),
): Workflow<I, R, M> {
  return Object.freeze({ name: checkKindName(name), "~workflow": true as const });
}

/**
 * The code of a workflow: an async function that works in steps. After a crash it is replayed from the start, with the
 * stored results of the completed steps. It must therefore follow three rules:
 *
 * 1. Call services, read the clock and draw random numbers only inside steps.
 * 2. Outside of steps, await only what comes from the context, such as `step`, `sleep`, `receive` and `call`.
 * 3. Do not rename or reorder what a running workflow has asked for, except in a new `version`.
 *
 * Code that is found to break one is `"held"`, and starts no further steps. An uncaught `Rejection` undoes the
 * completed steps.
 *
 * @typeParam I The input.
 * @typeParam R The result.
 * @typeParam M The messages that it takes.
 */
export type WorkflowCode<I, R, M extends AnyMessage = never> = (input: I, ctx: WorkflowContext<I, M>) => Promise<R>;

/**
 * The operations available to workflow code. They can be destructured: `async (order, { step }) => ...`.
 *
 * @typeParam I The input.
 * @typeParam M The messages that it takes.
 */
export interface WorkflowContext<in I, in out M extends AnyMessage = never> {
  /** The key by which the workflow is reached. */
  readonly key: string;
  /**
   * If a schedule has started the workflow: its instant, in ms since 1970, however late it runs. For a run of
   * `trigger`, the time of that call.
   */
  readonly scheduledAt: number | undefined;
  /**
   * Calls `run` until it returns a result, and stores the result. A `Rejection` from `run` means that the step was
   * refused and had no effect: it is stored and rethrown here. Any other error leaves the outcome unknown, so the step
   * is retried, by default with a back-off from one second to one minute.
   *
   * @param name Its name in the store and the status. The second step of a name is `name#2`.
   */
  readonly step: <R, T extends number = never, A extends boolean = false>(
    name: string,
    run: ((ctx: StepContext) => R | Promise<R>) & JsonSafe<NoInfer<R>>,
    options?: StepOptions<NoInfer<R>, T, A>,
  ) => Promise<R>;
  /** Waits for `ms` ms; not at all if that is negative. The timer survives restarts, and downtime counts. */
  readonly sleep: (ms: number) => Promise<void>;
  /** Waits until a time: a `Date`, or ms since 1970. If that has passed, the code goes on at once. */
  readonly sleepUntil: (time: Date | number) => Promise<void>;
  /**
   * Waits for the next message of a type, or of one of several types. With a `timeout` in ms, resolves with `undefined`
   * if none arrives in time.
   *
   * A `receive` that has lost a race takes no message. But an async function that has lost one goes on, so a `receive`
   * within it still does: give that a `timeout`.
   */
  readonly receive: Receive<M>;
  /**
   * Answers a message that `receive` has returned, with a value or a `Rejection`. The sender gets it from
   * {@linkcode WorkflowRef.ask} once it is stored. A second reply, or one to a message of `send`, has no effect.
   */
  readonly reply: <T extends M>(message: T, ...reply: ReplyArgs<Reply<T>>) => void;
  /**
   * Shows the progress of the workflow as `status().shown`: JSON of at most 16,384 characters. It is stored with what
   * the code asks for next. Calls may be added to, and removed from, the code of running workflows.
   */
  readonly show: <V>(value: V & JsonSafe<V>) => void;
  /**
   * Sets tags by which `list` finds the workflow; `undefined` removes one. Other tags stay, also through `again`. They
   * are stored like the value of `show`. A workflow has at most 32, with names of 64 and values of 256 characters.
   */
  readonly tag: (tags: Readonly<Record<string, string | undefined>>) => void;
  /**
   * Starts another workflow, and waits for its result. This child behaves like a step: its `Rejection` is rethrown
   * here, the end of this workflow waits for it, and undoing this workflow cancels it. Waiting takes no memory.
   *
   * A key runs once. If somebody else has started it, the call only waits for it, and never cancels it. The call is
   * rejected if the key was started with other input, if it has an `undo` and another call has one too, or if that
   * workflow waits for this one. Code that calls one key twice is held.
   */
  readonly call: <J, R, N extends AnyMessage>(
    kind: Workflow<J, R, N>,
    key: string,
    input: NoInfer<J>,
    options?: CallOptions<NoInfer<R>>,
  ) => Promise<R>;
  /**
   * Starts another workflow, which lives on by itself. Only the first start of a key has an effect; one that looks like
   * a mistake is reported. Resolves once the start is stored, which may be before it has arrived.
   */
  readonly start: <J, R, N extends AnyMessage>(
    kind: Workflow<J, R, N>,
    key: string,
    input: NoInfer<J>,
  ) => Promise<void>;
  /**
   * Sends a message to a durable actor or a workflow, exactly once; see `DurableContext.tell`. Resolves once
   * the message is stored, which may be before it has arrived.
   */
  readonly tell: Tell;
  /**
   * Cancels a workflow. If that has not begun, the cancel is kept for a day. Resolves once the cancel is stored,
   * without waiting until anything is undone.
   */
  readonly cancel: <J, R, N extends AnyMessage>(kind: Workflow<J, R, N>, key: string, reason?: string) => Promise<void>;
  /**
   * Atomically restarts the workflow with a new input and an empty history. Use it for endless loops, whose history
   * would grow without bound. Earlier steps can no longer be undone. Unreceived messages are kept. Never returns.
   */
  readonly again: (input: I) => Promise<never>;
}

/**
 * Options of {@linkcode WorkflowContext.call}.
 *
 * @typeParam R The result of the child.
 */
export interface CallOptions<in R> {
  /**
   * Compensates for a child that is done, as the `undo` of a step does. A child that is still running undoes itself.
   */
  readonly undo?: ((result: R, ctx: StepContext) => unknown) | undefined;
  /**
   * Ms after which the child is cancelled, counted from the call. Its failing steps are given up, and the call throws a
   * `Rejection` once it is undone. A pending call keeps its timeout through deployments.
   *
   * @default {Infinity}
   */
  readonly timeout?: number | undefined;
}

/** See {@linkcode WorkflowContext.tell}. */
export interface Tell {
  /** Tells a durable actor. */
  <M extends AnyMessage>(kind: Entity<M>, key: string, msg: NoInfer<M>): Promise<void>;
  /** Tells a workflow. */
  <I, R, M extends AnyMessage>(kind: Workflow<I, R, M>, key: string, msg: NoInfer<M>): Promise<void>;
}

/**
 * The arguments of {@linkcode WorkflowContext.reply} after the message.
 *
 * @typeParam R The type of the reply.
 */
export type ReplyArgs<R> = undefined extends R ? [reply?: R | Rejection<unknown>] : [reply: R | Rejection<unknown>];

/**
 * See {@linkcode WorkflowContext.receive}. With `match`, only a message is taken whose fields equal those given. Other
 * messages stay in the inbox.
 *
 * @typeParam M The messages that the workflow takes.
 */
export interface Receive<in out M extends AnyMessage> {
  /** Waits as long as it takes. */
  <K extends M["type"]>(
    type: K | readonly K[],
    options?: { readonly timeout?: undefined; readonly match?: Partial<MessageOfType<M, NoInfer<K>>> },
  ): Promise<MessageOfType<M, K>>;
  /** Waits for at most `timeout` ms. */
  <K extends M["type"]>(
    type: K | readonly K[],
    options: { readonly timeout: number; readonly match?: Partial<MessageOfType<M, NoInfer<K>>> },
  ): Promise<MessageOfType<M, K> | undefined>;
}

/**
 * Options of a step.
 *
 * @typeParam R The result of the step.
 * @typeParam T The number of `tries`, if given.
 * @typeParam A The value of `abortOnCancel`.
 */
export interface StepOptions<R, T extends number = never, A extends boolean = false> {
  /**
   * Compensates for the step if the workflow ends with a `Rejection` or is cancelled. Receives the step's result. Steps
   * are undone in reverse order, and each undo is retried until it succeeds. A rejected step is not undone, unless
   * it has saved progress.
   *
   * **It gets `undefined`**, even if its type does not say so, after such a rejection, and if the step was failing when
   * its workflow or a `call` above that timed out.
   */
  readonly undo?: (result: [T, A] extends [never, false] ? R : R | undefined, ctx: StepContext) => unknown;
  /**
   * The maximum number of tries. If all fail, the step's effect is unknown, so `undo` is called with `undefined`. The
   * step then throws a {@linkcode StepGivenUpError}. Failed tries count across restarts; one that a restart
   * interrupts does not.
   *
   * @default {Infinity}
   */
  readonly tries?: T;
  /**
   * The timeout of each try, in ms. When it expires, the try's `signal` aborts and the try counts as failed.
   *
   * @default {3_600_000}
   */
  readonly timeout?: number;
  /**
   * The ms to wait after a try of the step or its undo has failed with `error`, or `undefined` for the default. The
   * first `attempt` is 1. A wait of more than a minute is stored: it outlasts restarts, and needs no memory.
   */
  readonly backoff?: ((attempt: number, error: unknown) => number | undefined) | undefined;
  /**
   * Whether a cancel of the workflow, or a `Rejection` that ends it, aborts the `signal` and ends the retries. `undo`
   * is called once the try has ended, or after one more `timeout`. It gets what the try has still returned, or else
   * `undefined`: the step's effect is then unknown. By default a step that has begun is finished.
   *
   * @default {false}
   */
  readonly abortOnCancel?: A;
}

/** The context of one try of a step or of its `undo`. */
export interface StepContext {
  /**
   * A UUID that is unique to this step and the same for all its tries. Pass it to services so that they can detect
   * duplicates. The `undo` has a different key.
   */
  readonly idempotencyKey: string;
  /** Aborts when this try times out, when this process stops running the workflow, or by `abortOnCancel`. */
  readonly signal: AbortSignal;
  /** The number of this try, from 1. A try that a restart has interrupted is not counted. */
  readonly attempt: number;
  /**
   * What an earlier try has last passed to `save`; `undefined` if none has. The undo of a step without a result begins
   * with what that has saved.
   */
  readonly saved: unknown;
  /**
   * Stores progress as JSON, which the next try gets as `saved`, and starts the `timeout` of this try anew. The next
   * try must go on from there: messages that were sent through `at` before the call would be handled again.
   * Resolves once it is stored, and rejects if the try is over.
   */
  readonly save: <P>(progress: P & JsonSafe<P>) => Promise<void>;
  /**
   * Takes JSON values, such as the tokens of a model, for the readers of {@linkcode WorkflowRef.output}. What a try
   * writes replaces what earlier tries of the step have written. It is stored before the result of the step.
   */
  readonly output: WritableStream<unknown>;
  /**
   * The address of a durable actor. Messages sent through it are handled once, however often the step is retried, so
   * each try must send the same content. After a try that has failed without changing any actor, reads are made anew.
   */
  at<M extends AnyMessage>(kind: Entity<M>, key: string): EntityRef<M>;
}

/** Options of the calls that may come before the start of a workflow. */
export interface EarlyOptions extends SendOptions {
  /**
   * If the workflow has not begun, keeps the message or the cancel for a day, in case it begins.
   *
   * @default {false}
   */
  readonly early?: boolean | undefined;
}

/**
 * The address of a workflow on any node. It is also valid before the workflow starts and after it ends.
 *
 * @typeParam I The input.
 * @typeParam R The result.
 * @typeParam M The messages that it takes.
 */
export interface WorkflowRef<in I, out R, in M extends AnyMessage> {
  /** The kind and key, as in `/order/17`. */
  readonly id: string;
  /** The key within its kind. */
  readonly key: string;
  /**
   * Starts the workflow. Once this resolves, the start is stored and the workflow survives a crash. A key is used once,
   * unless it is deleted: `false` means that it was already started; see {@linkcode WorkflowRef.status}.
   */
  start(input: I, options?: SendOptions): Promise<boolean>;
  /**
   * Waits for the result, indefinitely unless a `timeout` is given.
   *
   * @throws {Rejection} The rejection that ended the workflow, once its steps are undone.
   * @throws {CinemaError} If the workflow was deleted within the last day, and not started again.
   */
  result(options?: SendOptions): Promise<R>;
  /**
   * A stream of what its steps write to their `output`, from the beginning or from a cursor, and then of how it has
   * ended. It waits for a workflow that has not begun, and closes early if the entities do. A day after the end, only
   * the item `"ended"` is left.
   *
   * @throws {TypeError} If the cursor is invalid.
   * @throws {RangeError} If the kind and the key have more than 999 characters together.
   */
  output(options?: OutputOptions): ReadableStream<OutputItem<R>>;
  /**
   * Sends it a message, which its code takes with `receive`. When this resolves, the message is stored.
   *
   * @throws {Rejection} When the workflow has not begun, has ended or was cancelled, or its inbox is full.
   */
  send(msg: M, options?: EarlyOptions): Promise<void>;
  /**
   * Sends it a message, and waits for the `reply` of its code, indefinitely unless a `timeout` is given.
   *
   * @throws {Rejection} As `send` does, if the code replies with one, or if it ends or calls `again` without a reply.
   */
  readonly ask: Ask<M>;
  /** The current status. */
  status(options?: SendOptions): Promise<WorkflowStatus>;
  /**
   * Makes the pending calls of its code throw a {@linkcode CancelledError}, and undoes the completed steps once the
   * code has cleaned up. `result()` then rejects with a `Rejection` that has this reason. A result stands: if a child
   * is still running then, only what the code has left running is cancelled.
   *
   * @returns `false` if the workflow has its result already or, without `early`, has not begun. A start that a durable
   * actor has stored and not yet delivered is cancelled all the same.
   */
  cancel(reason?: string, options?: EarlyOptions): Promise<boolean>;
  /**
   * Retries a held workflow now, instead of at the next start of the process. Running steps abort and start again. With
   * `version`, it continues with the code of that version.
   *
   * @throws {TypeError} If that version is not hosted.
   */
  retry(options?: { readonly version?: string | undefined }): Promise<void>;
  /**
   * Ends the workflow without its code: running steps abort, and **nothing is undone**. It then counts as `"undone"`,
   * with `isTerminated`, and `result()` rejects with this reason. Resolves with `false` if it had not begun, or had
   * ended.
   */
  terminate(reason?: string): Promise<boolean>;
  /**
   * Manually completes a step that is held or keeps failing. The step counts as done with `result`, or as undone if its
   * `undo` was running. Resolves once that is stored, or with `false` if the workflow was not at that step. With
   * `isUndo`, it skips only the undo, or with `false` only the step.
   *
   * @throws {Rejection} If several steps of that name are running, and the first is neither held nor failing. Say
   * which: `"pay#1"`, `"pay#2"`.
   */
  skip(step: string, result?: unknown, options?: { readonly isUndo?: boolean | undefined }): Promise<boolean>;
  /**
   * Its input, and what its code has asked for, with times, tries, results and errors. Resolves with `undefined` if it
   * has not begun. It runs no code.
   */
  history(options?: HistoryOptions): Promise<WorkflowHistory<unknown, R> | undefined>;
  /**
   * Lets the running tries end, and begins nothing new until `resume`: messages, deadlines and a cancel wait. Its
   * children go on. Resolves with `false` if it had not begun, had ended, or was paused already.
   */
  pause(): Promise<boolean>;
  /** Lets a paused workflow go on. Resolves with `false` if it was not paused. */
  resume(): Promise<boolean>;
  /**
   * Starts the workflow `key` with the input of this one and its history before the step `from`, and runs the current
   * code from there. Without `from`, it starts over. Resolves with `false` if that key was already started.
   *
   * @throws {Rejection} If this workflow has not ended, has no such step, has undone an earlier one, or has passed an
   * earlier one with an `undo` on to another fork; if the fork would get the old outcome of a child; or if this is a
   * child that its caller has given up.
   */
  fork(key: string, options?: { readonly from?: string | undefined }): Promise<boolean>;
  /**
   * Deletes a workflow that has ended, with its result. Its key can then be started again. Resolves with `false` if it
   * had not begun.
   *
   * @throws {Rejection} If it has not ended.
   */
  delete(): Promise<boolean>;
}

/**
 * See {@linkcode WorkflowRef.ask}.
 *
 * @typeParam M The messages that the workflow takes.
 */
export interface Ask<in M extends AnyMessage> {
  /** Sends a message and promises its reply. */
  <K extends M["type"], T extends ([K] extends [string] ? MessageOfType<M, K> : unknown) = MessageOfType<M, K>>(
    msg: NoInfer<T> & { readonly type: K },
    options?: EarlyOptions,
  ): Promise<Reply<MessageOfType<M, K>>>;
}

/** What a workflow is doing. */
export interface WorkflowStatus {
  /**
   * - `"none"`: it has not begun;
   * - `"running"`: it does its steps, or waits;
   * - `"undoing"`: its completed steps are being undone;
   * - `"held"`: it needs a code fix or manual intervention; `error` says why. Nothing is lost;
   * - `"done"`, `"undone"`: it has ended.
   */
  readonly kind: "none" | "running" | "undoing" | "held" | "done" | "undone";
  /** The step that is held or failing; otherwise the last one that was asked for. */
  readonly step?: string;
  /** How many steps are done. */
  readonly done: number;
  /**
   * The latest error, with its causes: why a step is being retried or was rejected, or why the workflow is held or
   * undone. A workflow that is done has none; its `history()` has the steps that were rejected.
   */
  readonly error?: string;
  /** How often the step with this error has failed so far. */
  readonly tries?: number;
  /** When that step is tried again, in ms since 1970, if its own `backoff` is more than a minute. */
  readonly retryAt?: number;
  /** The version of its code, unless that is `"0"`, as for code without a name. */
  readonly version?: string;
  /**
   * What it waits for besides steps, such as `"queue"`, `"sleep"`, `"receive paid"` or `"call parcel/17"`; of several
   * waits, the latest.
   */
  readonly waits?: string;
  /** When that wait began, in ms since 1970. An earlier release may not have recorded it. */
  readonly since?: number;
  /** The deadline of that wait, if it has one. */
  readonly until?: number;
  /** Whether it waits for {@linkcode WorkflowRef.resume}. */
  readonly isPaused?: boolean;
  /** Whether {@linkcode WorkflowRef.terminate} has ended it, and so its steps were not undone. */
  readonly isTerminated?: boolean;
  /** The workflow that has begun it, with `call` or `start`. */
  readonly parent?: { readonly kind: string; readonly key: string };
  /** What its code has last passed to {@linkcode WorkflowContext.show}. */
  readonly shown?: unknown;
  /** What its code has set with {@linkcode WorkflowContext.tag}. */
  readonly tags?: Readonly<Record<string, string>>;
}

/**
 * How a kind of workflow is run.
 *
 * @typeParam I The input.
 * @typeParam R The result.
 * @typeParam M The messages that it takes.
 */
export interface WorkflowOptions<I, R, M extends AnyMessage = never> {
  /**
   * The name of this version of the code. Each workflow keeps running the version that it started with. Code without a
   * name is called `"0"`, or by the length of the list `older`.
   */
  readonly version?: string;
  /**
   * Earlier versions of the code, by name. For an incompatible change, move the previous code here under its name, and
   * remove it once no workflow needs it.
   *
   * A list, newest first, names its versions by position: the last is `"0"`. Never remove an entry from it, because the
   * others would be renamed; replace the entry with `undefined`.
   *
   * @default {[]}
   */
  readonly older?:
    | { readonly [version: string]: WorkflowCode<I, R, M> | undefined }
    | readonly (WorkflowCode<I, R, M> | undefined)[];
  /**
   * The maximum number of concurrent steps for this kind in this process. Further steps wait. A step does not count
   * while it waits for `result()` or `ask()` of a workflow.
   *
   * @default {100}
   */
  readonly maxSteps?: number;
  /**
   * Ms after which a waiting workflow is unloaded from memory. A timer or a message loads it again.
   * One that ends is unloaded at once.
   *
   * @default {120_000}
   */
  readonly idleTimeout?: number;
  /**
   * Ms after its end at which a workflow is deleted, so that its key is free again; at least 1,000. Until then it has
   * its history. By default the key and the result stay for ever, and the history for 30 days.
   */
  readonly keep?: number | undefined;
  /** Limits how many workflows of this kind run in the whole cluster, however they are started. */
  readonly queue?: QueueOptions<I> | undefined;
  /**
   * Ms after which a workflow is cancelled, counted from its start or, with a `queue`, its admission. Downtime counts,
   * and `again` does not restart it. Steps that are failing are given up after their running try, and their `undo`
   * gets `undefined`.
   *
   * @default {Infinity}
   */
  readonly timeout?: number | undefined;
}
