/**
 * The public types of a workflow's history.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";

/** Options for {@linkcode WorkflowRef.history}. */
export interface HistoryOptions extends SendOptions {
  /**
   * The `index` of the first entry. A negative one counts from the end.
   *
   * @default {0}
   */
  readonly from?: number | undefined;
  /**
   * The maximum number of entries.
   *
   * @default {Infinity}
   */
  readonly limit?: number | undefined;
}

/**
 * The execution history of a workflow since its start or its last `again`, from {@linkcode WorkflowRef.history}. Times
 * are Unix timestamps in milliseconds, and are absent if an earlier release did not record them.
 *
 * @typeParam I The input.
 * @typeParam R The result.
 */
export interface WorkflowHistory<out I = unknown, out R = unknown> {
  /** The workflow's input. */
  readonly input: I;
  /** The meta of the workflow's start, if it had any. */
  readonly meta?: Readonly<Record<string, string>>;
  /** The workflow's result. Absent until the function has returned. */
  readonly result?: R;
  /**
   * The step that failed the workflow: the code threw that step's `Rejection`, or one that has it as a `cause`. Absent
   * after a cancellation or a timeout, and if an earlier release finished the workflow.
   */
  readonly failedStep?: string;
  /** The version of the workflow's code. */
  readonly version: string;
  /** When the workflow started, as a Unix timestamp in milliseconds. */
  readonly startedAt?: number;
  /** When the workflow ended, as a Unix timestamp in milliseconds. */
  readonly endedAt?: number;
  /** The number of times that the workflow has called `again`. */
  readonly round: number;
  /** The key of the workflow from which this one was forked. */
  readonly forkOf?: string;
  /** The keys of this workflow's forks, if any. */
  readonly forks?: readonly string[];
  /**
   * With the option `rerun`: the last ten runs of its key that failed or timed out before this one, oldest first, with
   * the messages that each received. They are limited to a million characters in total; a run that exceeds this alone
   * is listed without its values. Each new run drops those that are older than `keep`, or else than 30 days.
   */
  readonly failedRuns?: readonly {
    readonly endedAt: number;
    readonly error: string;
    readonly failedStep?: string;
    readonly input?: I;
    readonly messages?: readonly unknown[];
  }[];
  /** With the option `rerun`: the start that is waiting for this run to end. With `"send"`, see `inbox` instead. */
  readonly nextStart?: { readonly startedAt: number; readonly input: I };
  /** The error that holds the workflow, if any. */
  readonly held?: HistoryError;
  /** The requested entries, oldest first. */
  readonly entries: readonly HistoryEntry[];
  /** The total number of entries, regardless of `from` and `limit`. */
  readonly total: number;
  /** Whether the entries were removed, because the workflow ended long ago. */
  readonly isForgotten: boolean;
  /** The types of the messages that the workflow has not received yet, oldest first. */
  readonly inbox: readonly string[];
}

/** One entry of a workflow's history: a step, a wait, a call to another entity, or the workflow's cancellation. */
export interface HistoryEntry {
  /** The entry's position in the history, from 0. */
  readonly index: number;
  /** The context function that was called, or `"cancelled"` if this workflow was cancelled; `error` has the reason. */
  readonly kind: "step" | "sleep" | "receive" | "call" | "start" | "tell" | "cancel" | "cancelled";
  /** The entry's name. For a step, pass it to `skip` or `fork`. */
  readonly name: string;
  /**
   * The entry's state:
   *
   * - `"pending"`: it runs or waits;
   * - `"failing"`: the step has failed, and is retried;
   * - `"held"`: the step, or its undo, holds the workflow;
   * - `"done"`, `"refused"`: it has a `result`, or was rejected with `error`;
   * - `"skipped"`: it was completed with `skip`;
   * - `"timed-out"`: no message came in time;
   * - `"undoing"`, `"undone"`: its undo has failed and is retried, or has succeeded;
   * - `"dropped"`: it was cancelled before it had an outcome, or never ran because it followed a cancel or a return.
   */
  readonly status:
    | "pending"
    | "failing"
    | "held"
    | "done"
    | "refused"
    | "skipped"
    | "timed-out"
    | "undoing"
    | "undone"
    | "dropped";
  /** When the code made the call, as a Unix timestamp in milliseconds. */
  readonly startedAt?: number;
  /** When the outcome was stored, as a Unix timestamp in milliseconds. */
  readonly endedAt?: number;
  /** When the entry was undone, as a Unix timestamp in milliseconds. */
  readonly undoneAt?: number;
  /** Whether the step or child was called with an `undo`. Absent if an earlier release ran it. */
  readonly hasUndo?: boolean;
  /** Whether the undo was skipped with `skip`, so that the step's effect may remain. */
  readonly isUndoSkipped?: boolean;
  /** The deadline of a pending wait, as a Unix timestamp in milliseconds. */
  readonly until?: number;
  /** The result of a step or a child, or the message that was received. */
  readonly result?: unknown;
  /** The last checkpoint passed to `save`, for a step without a result. */
  readonly saved?: unknown;
  /** The reason for the rejection, or else the latest failure, including its causes. */
  readonly error?: string;
  /** How many attempts of a step have ended. Absent if an earlier release has run it. */
  readonly tries?: number;
  /** The last five different errors of the attempts of a step, oldest first, followed by those of its undo. */
  readonly failures?: readonly HistoryFailure[];
  /** The workflow or actor that was called, started, told or cancelled. */
  readonly target?: { readonly kind: string; readonly key: string };
}

/** An error in a history. */
export interface HistoryError {
  /**
   * The error's message, with those of its causes. For a thrown object that is not an `Error`, this is its `message`,
   * or else fields such as `status`, `code` and `error`. Other fields may hold secrets, so at most their names are
   * recorded.
   */
  readonly error: string;
  /** The stack trace. */
  readonly stack?: string;
}

/** The last of several consecutive attempts that failed with the same error. */
export interface HistoryFailure extends HistoryError {
  /** The number of that attempt, from 1. */
  readonly attempt: number;
  /** When the attempt ended, as a Unix timestamp in milliseconds. */
  readonly at?: number;
  /** Whether it was an attempt of the undo. */
  readonly isUndo?: boolean;
}
