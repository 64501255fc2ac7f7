/**
 * The code of a workflow and of its steps, as users write it.
 * @module
 */

import type { Rejection } from "../../../errors.ts";
import type { AnyMessage, MessageOfType, Reply } from "../../../message.ts";
import type { Entity, JsonSafe, Workflow } from "../../common/kind.ts";
import type { EntityRef } from "../../host/entity_ref.ts";
import type { Database } from "./database.ts";

/**
 * The code of a workflow: an async function that works in steps. After a crash it is replayed from the start, with the
 * stored results of the completed steps. Host it with `strict: true`, and follow four rules:
 *
 * 1. Touch the world only in steps. Between steps, `Date`, `Math.random()` and `crypto.randomUUID()` give the same
 *    values in every replay.
 * 2. Await only the context. To give up on something, use `race`; to limit a fan-out, use `map`.
 * 3. Keep the order of the steps, waits and random draws that a running workflow has passed, or name a new `version`.
 * 4. Put clean-up into `shield`. After a cancel, a return or `again()`, every other call throws a `CancelledError`.
 *
 * An uncaught `Rejection` undoes the completed steps. Code that throws anything else is `"held"`: it starts no further
 * steps, loses nothing, and is reported.
 *
 * @typeParam I The input.
 * @typeParam R The result.
 * @typeParam M The messages that it takes.
 */
export type WorkflowCode<I, R, M extends AnyMessage = never> = (input: I, ctx: WorkflowContext<I, M>) => Promise<R>;

/**
 * The context of a workflow that is declared with its code. Each `undo` must accept `undefined`, which it gets if its
 * step was given up without a result.
 *
 * @typeParam I The input.
 * @typeParam M The messages that it takes.
 */
export type StrictContext<I, M extends AnyMessage = never> = WorkflowContext<I, M, undefined>;

/**
 * The operations available to workflow code. They can be destructured: `async (order, { step }) => ...`.
 *
 * @typeParam I The input.
 * @typeParam M The messages that it takes.
 * @typeParam U What an `undo` may get in place of its step's result; see {@linkcode StrictContext}.
 */
export interface WorkflowContext<in I, in out M extends AnyMessage = never, U = never> {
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
  readonly step: <R, T extends number = never, A extends boolean = false, S = undefined>(
    name: string,
    run: ((ctx: StepContext & { readonly input: NoInfer<S> }) => R | Promise<R>) & JsonSafe<NoInfer<R>>,
    options?: StepOptions<NoInfer<R> | U, T, A, S>,
  ) => Promise<R>;
  /**
   * A step that runs in one transaction of `database`, which must be the PostgreSQL database of the store. Its result
   * commits with its writes, so it has a result if and only if they have committed, once. Its `undo` is such a
   * transaction too. On a `MemoryStore`, the database can be any other, or a fake.
   *
   * Errors roll the transaction back, and are then treated as in a {@linkcode WorkflowContext.step}. Write only through
   * `tx`, and do not commit or roll it back yourself.
   *
   * @example
   * ```ts
   * import { type Database, workflow } from "@cinema/cinema/durable";
   *
   * const payments = (pool: Database<{ query(text: string, values: unknown[]): Promise<unknown> }>) =>
   *   workflow("payment", async (cents: number, { key, transaction }) => {
   *     await transaction("book", pool, async (tx) => {
   *       await tx.query("insert into ledger values ($1, $2)", [key, cents]);
   *     }, { undo: (_, tx) => tx.query("delete from ledger where id = $1", [key]) });
   *   });
   * ```
   */
  readonly transaction: <Tx, R, S = undefined>(
    name: string,
    database: Database<Tx>,
    run: ((tx: NoInfer<Tx>, ctx: TransactionContext<NoInfer<S>>) => R | Promise<R>) & JsonSafe<NoInfer<R>>,
    options?: TransactionOptions<NoInfer<Tx>, NoInfer<R>, S>,
  ) => Promise<R>;
  /** Waits for `ms` ms; not at all if that is negative. The timer survives restarts, and downtime counts. */
  readonly sleep: (ms: number) => Promise<void>;
  /**
   * Waits until a time: a `Date`, or ms since 1970. If that has passed, the code goes on at once. A `strict` kind is
   * held if it has passed by more than ten years, as a time in seconds has.
   */
  readonly sleepUntil: (time: Date | number) => Promise<void>;
  /**
   * Waits for the next message of a type, or of one of several types. With a `timeout` in ms, resolves with `undefined`
   * if none arrives in time.
   *
   * To give up on it, use the `timeout` or {@linkcode WorkflowContext.race}. An async function that has lost a
   * `Promise.race` goes on, so a `receive` within it would still take a message.
   */
  readonly receive: Receive<M>;
  /**
   * Runs functions side by side, and returns or throws as the first of them does. Before that, the others are
   * cancelled: their calls throw a {@linkcode CancelledError}, their `receive` takes no message, their children end,
   * and their completed steps are undone. A running step ends its current try, and is not retried.
   *
   * A function that throws anything but a `Rejection` holds the workflow.
   *
   * @example
   * ```ts
   * import type { WorkflowCode } from "@cinema/cinema/durable";
   *
   * const approval: WorkflowCode<void, string, { type: "approve" }> = (_, { race, receive, sleep }) =>
   *   race([
   *     () => receive("approve").then(() => "approved"),
   *     () => sleep(86_400_000).then(() => "expired"),
   *   ]);
   * ```
   */
  readonly race: <const F extends readonly (() => unknown)[]>(functions: F) => Promise<Awaited<ReturnType<F[number]>>>;
  /**
   * Runs a function for each item, at most `concurrency` at a time, and returns the results in the order of the items.
   * At the first `Rejection`, no further item begins. Those that are running are cancelled and undone as the losers of
   * a {@linkcode WorkflowContext.race} are, and then the `Rejection` is thrown.
   *
   * Each item has its own step names: `map.3/mail` is the step `mail` of the item with the index 3.
   *
   * @example
   * ```ts
   * import type { WorkflowCode } from "@cinema/cinema/durable";
   *
   * const newsletter: WorkflowCode<string[], void> = async (addresses, { map, step }) => {
   *   await map(addresses, (to) => step("mail", () => console.log(`Dear ${to}`)), { concurrency: 10 });
   * };
   * ```
   */
  readonly map: <T, R>(
    items: Iterable<T>,
    run: (item: T, index: number) => R,
    options?: MapOptions,
  ) => Promise<Awaited<R>[]>;
  /**
   * Runs a function that no cancel interrupts, and that may begin after a cancel, a return or `again`. Put clean-up
   * into it. The workflow, or the branch of `race` or `map`, ends only when the function has. Adding a shield around
   * existing calls needs no new version.
   *
   * After the `timeout` of the kind, a shield gets as long again, and is then cut short and reported. It does not cover
   * a promise that was made outside it.
   *
   * @example
   * ```ts
   * import type { WorkflowCode } from "@cinema/cinema/durable";
   *
   * const rental: WorkflowCode<string, void> = async (server, { shield, sleep, step }) => {
   *   try {
   *     await sleep(86_400_000);
   *   } finally {
   *     await shield(() => step("delete", () => console.log(`Deleting ${server}`)));
   *   }
   * };
   * ```
   */
  readonly shield: <R>(run: () => R) => Promise<Awaited<R>>;
  /**
   * Answers a message that `receive` has returned, with a value or a `Rejection`. The sender gets it from
   * {@linkcode WorkflowRef.ask} once it is stored. A second reply, or one to a message of `send`, has no effect.
   */
  readonly reply: <T extends M>(message: T, ...reply: ReplyArgs<Reply<T>>) => void;
  /**
   * Shows the progress of the workflow as `status().shown`: at most 16,384 characters as JSON. It is stored with what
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
   * would grow without bound. Earlier steps can no longer be undone. Unreceived messages are kept.
   *
   * It never returns. In a strict kind it throws, so that `finally` blocks run; their calls need a `shield`. Do not
   * call it within `race` or `map`.
   */
  readonly again: (input: I) => Promise<never>;
}

/** Options of {@linkcode WorkflowContext.map}. */
export interface MapOptions {
  /**
   * How many items run at a time. A workflow that runs more than 50,000 at once is held. To change the number for
   * running workflows, name a new version.
   *
   * @default {Infinity}
   */
  readonly concurrency?: number | undefined;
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
 * @typeParam S The `input`.
 */
export interface StepOptions<R, T extends number = never, A extends boolean = false, S = undefined> {
  /**
   * A value that is copied at this call. Each try of the step and of its `undo` gets a fresh copy as `input`. Use it
   * for whatever may change: the functions run later, and see variables as they are then.
   */
  readonly input?: S;
  /**
   * Compensates for the step if the workflow ends with a `Rejection` or is cancelled. Receives the step's result. Steps
   * are undone in reverse order, and each undo is retried until it succeeds. A rejected step is not undone, unless
   * it has saved progress.
   *
   * **It gets `undefined`** after such a rejection, and if the step was failing when `race` or `map` gave up on it,
   * when a strict workflow returned, or when its workflow or a `call` above timed out. Only in a
   * {@linkcode StrictContext} does its type always say so.
   */
  readonly undo?: (
    result: [T, A] extends [never, false] ? R : R | undefined,
    ctx: StepContext & { readonly input: NoInfer<S> },
  ) => unknown;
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
   * Whether the `signal` aborts and the retries end when the step is no longer needed: at a cancel, at a `Rejection`
   * that ends the workflow, in a loser of `race` or `map`, and in a strict kind also at the return. `undo` is called
   * once the try has ended, or after one more `timeout`. It gets what the try has still returned, or else `undefined`:
   * the step's effect is then unknown. By default a step that has begun is finished.
   *
   * @default {false}
   */
  readonly abortOnCancel?: A;
}

/**
 * Options of {@linkcode WorkflowContext.transaction}.
 *
 * @typeParam Tx The transaction.
 * @typeParam R The result of the step.
 * @typeParam S The `input`.
 */
export interface TransactionOptions<Tx, R, S = undefined>
  extends Pick<StepOptions<R, never, false, S>, "input" | "backoff"> {
  /**
   * Compensates for the step, in a transaction that commits once. It runs only if the step has committed, so it always
   * gets the result.
   */
  readonly undo?: (result: R, tx: Tx, ctx: TransactionContext<NoInfer<S>>) => unknown;
  /**
   * The maximum number of attempts. If none commits, the step throws a {@linkcode StepGivenUpError}, and has had no
   * effect.
   *
   * @default {Infinity}
   */
  readonly tries?: number;
  /**
   * The timeout of each attempt, in ms, including the wait for a connection. When it expires, the transaction fails.
   *
   * @default {60_000}
   */
  readonly timeout?: number;
  /**
   * Whether an open transaction fails when the step is no longer needed. By default it may commit, and is then undone.
   *
   * @default {false}
   */
  readonly abortOnCancel?: boolean;
}

/**
 * The context of one attempt of a `transaction` step or of its `undo`. It has nothing that would outlast a rollback.
 *
 * @typeParam S The `input`.
 */
export interface TransactionContext<S = undefined> extends Pick<StepContext, "idempotencyKey" | "signal" | "attempt"> {
  /** A fresh copy of the option `input`. */
  readonly input: S;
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
   * Stores progress, which the next try gets as `saved`, and starts the `timeout` of this try anew. The next
   * try must go on from there: messages that were sent through `at` before the call would be handled again.
   * Resolves once it is stored, and rejects if the try is over.
   */
  readonly save: <P>(progress: P & JsonSafe<P>) => Promise<void>;
  /**
   * Takes values, such as the tokens of a model, for the readers of {@linkcode WorkflowRef.output}. What a try
   * writes replaces what earlier tries of the step have written. It is stored before the result of the step.
   */
  readonly output: WritableStream<unknown>;
  /**
   * The address of a durable actor. Messages sent through it are handled once, however often the step is retried, so
   * each try must send the same content. After a try that has failed without changing any actor, reads are made anew.
   */
  at<M extends AnyMessage>(kind: Entity<M>, key: string): EntityRef<M>;
}
