/**
 * Workflows as users declare, host and address them.
 * @module
 */

import type { SendOptions } from "../../../addr.ts";
import type { AnyMessage, MessageOfType, Reply } from "../../../message.ts";
import type { QueueOptions } from "../../queue/options.ts";
import type { WorkflowCode } from "./code.ts";
import type { OutputItem, OutputOptions } from "./output.ts";
import type { HistoryOptions, WorkflowHistory } from "./timeline.ts";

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
   * ended. It waits for a workflow that has not begun, and fails if the entities close first. A day after the end,
   * only the item `"ended"` is left.
   *
   * @throws {TypeError} If the cursor is invalid.
   * @throws {RangeError} If the kind and the key have more than 999 characters together.
   */
  output(options?: OutputOptions): ReadableStream<OutputItem<R>>;
  /**
   * Sends it a message, which its code takes with `receive`. When this resolves, the message is stored. If the workflow
   * ends without receiving it, that is reported as `"delivery-failed"`.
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
   * with `isTerminated`, and `result()` rejects with this reason. In a strict kind, a result that it has returned
   * stands. Resolves with `false` if it had not begun, or had ended.
   */
  terminate(reason?: string): Promise<boolean>;
  /**
   * Manually completes a step that is held or keeps failing. The step counts as done with `result`, or as undone if its
   * `undo` was running. Resolves once that is stored, or with `false` if the workflow was not at that step. With
   * `isUndo`, it skips only the undo, or with `false` only the step. Nothing checks `result` against the type of the
   * step: without one, the code gets `undefined`.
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
   * code from there. If that step has no result, the steps that succeeded beside it keep theirs. Without `from`, it
   * starts over. Resolves with `false` if that key was already started.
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
  /** Whether its start is in the inbox, and has yet to arrive. Only {@linkcode Caller.status} looks there. */
  readonly isPending?: boolean;
  /** Whether it waits for {@linkcode WorkflowRef.resume}. */
  readonly isPaused?: boolean;
  /** Whether {@linkcode WorkflowRef.terminate} has ended it, and so its steps were not undone. */
  readonly isTerminated?: boolean;
  /** The workflow that has begun it, with `call` or `start`. */
  readonly parent?: { readonly kind: string; readonly key: string };
  /** What its code has last passed to {@linkcode WorkflowContext.show}. */
  readonly shown?: unknown;
  /** What {@linkcode WorkflowOptions.tags} and {@linkcode WorkflowContext.tag} have set. */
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
   * With `true`, nothing new begins after a cancel or a return, except within `shield`, and `new Date()` repeats in
   * every replay. Use it for every new kind. Otherwise steps still begin then; if the option is absent, the first of
   * them is reported as a `"warning"`.
   */
  readonly strict?: boolean | undefined;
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
  /**
   * The tags that a workflow has from its start, and so while it waits in the `queue`. Its code can change them with
   * {@linkcode WorkflowContext.tag}. If this throws or returns invalid tags, the workflow is held before it begins.
   */
  readonly tags?: ((input: I) => Readonly<Record<string, string | undefined>>) | undefined;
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
