/**
 * The history of a workflow as users read it.
 * @module
 */

import type { SendOptions } from "../../../addr.ts";

/** Options of {@linkcode WorkflowRef.history}. */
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
 * What a workflow has done since its start, or since its last `again`. Times are in ms since 1970. One that an earlier
 * release has not recorded is absent.
 *
 * @typeParam I The input.
 * @typeParam R The result.
 */
export interface WorkflowHistory<out I = unknown, out R = unknown> {
  /** What it was started with. */
  readonly input: I;
  /** Absent until the code has returned. */
  readonly result?: R;
  /**
   * The step that has made it fail: the code has thrown that step's `Rejection`, or one that has it as a `cause`.
   * Absent after a cancel or a timeout, and if an earlier release has run the code to its end.
   */
  readonly failedStep?: string;
  /** The version of its code. */
  readonly version: string;
  /** When it was started. */
  readonly startedAt?: number;
  /** When it ended. */
  readonly endedAt?: number;
  /** How often it has called `again`. */
  readonly round: number;
  /** The key of the workflow of which it is a fork. */
  readonly forkOf?: string;
  /** The keys of its own forks, if it has any. */
  readonly forks?: readonly string[];
  /**
   * With the option `rerun`: the last ten runs of its key that failed or timed out before this one, oldest first, with
   * the messages that each received. They share a million characters, and one that alone exceeds that has no values.
   * Each new run drops those that are older than `keep`, or else than 30 days.
   */
  readonly failedRuns?: readonly {
    readonly endedAt: number;
    readonly error: string;
    readonly failedStep?: string;
    readonly input?: I;
    readonly messages?: readonly unknown[];
  }[];
  /** With the option `rerun`: the start that waits for the end of this run. Those of `"send"` are in the `inbox`. */
  readonly nextStart?: { readonly startedAt: number; readonly input: I };
  /** Why it is held. */
  readonly held?: HistoryError;
  /** The entries that were asked for, oldest first. */
  readonly entries: readonly HistoryEntry[];
  /** How many entries there are in all. */
  readonly total: number;
  /** Whether the entries were removed, because the workflow ended long ago. */
  readonly isForgotten: boolean;
  /** The types of the messages that the code has not taken yet, oldest first. */
  readonly inbox: readonly string[];
}

/** Something that the code of a workflow has asked for, or its cancel. */
export interface HistoryEntry {
  /** Its place in the history, from 0. */
  readonly index: number;
  /** The call of the context, or `"cancelled"` for a cancel of this workflow, whose reason is `error`. */
  readonly kind: "step" | "sleep" | "receive" | "call" | "start" | "tell" | "cancel" | "cancelled";
  /** For a step, the name that `skip` and `fork` take. */
  readonly name: string;
  /**
   * - `"pending"`: it runs or waits;
   * - `"failing"`: the step has failed, and is retried;
   * - `"held"`: the step, or its undo, holds the workflow;
   * - `"done"`, `"refused"`: it has a `result`, or was rejected with `error`;
   * - `"skipped"`: it was completed with `skip`;
   * - `"timed-out"`: no message came in time;
   * - `"undoing"`, `"undone"`: its undo has failed and is retried, or has succeeded;
   * - `"dropped"`: it was cancelled before it had an outcome, or was refused after a cancel or a return.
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
  /** When the code asked for it. */
  readonly startedAt?: number;
  /** When its outcome was stored. */
  readonly endedAt?: number;
  /** When it was undone. */
  readonly undoneAt?: number;
  /** Whether a step or a call had an `undo` when the code asked for it. Absent if an earlier release has run it. */
  readonly hasUndo?: boolean;
  /** Whether its undo was completed with `skip`, so that its effect may still be there. */
  readonly isUndoSkipped?: boolean;
  /** The deadline of a pending wait. */
  readonly until?: number;
  /** The result of a step or a child, or the message that was received. */
  readonly result?: unknown;
  /** What a step without a result has last passed to `save`. */
  readonly saved?: unknown;
  /** Why it was rejected, or else its latest failure, including the causes. */
  readonly error?: string;
  /** How many attempts of a step have ended. Absent if an earlier release has run it. */
  readonly tries?: number;
  /** The last five different errors of the attempts of a step, oldest first, followed by those of its undo. */
  readonly failures?: readonly HistoryFailure[];
  /** The workflow or actor that it calls, starts, tells or cancels. */
  readonly target?: { readonly kind: string; readonly key: string };
}

/** An error in a history. */
export interface HistoryError {
  /**
   * Its message, with those of its causes. For a thrown object that is not an `Error`, this is its `message`, or else
   * fields such as `status`, `code` and `error`. Other fields may hold secrets, so at most their names are recorded.
   */
  readonly error: string;
  /** Where it was thrown. */
  readonly stack?: string;
}

/** The last of several consecutive attempts that failed with the same error. */
export interface HistoryFailure extends HistoryError {
  /** The number of that attempt, from 1. */
  readonly attempt: number;
  /** When that attempt ended. */
  readonly at?: number;
  /** Whether it was an attempt of the undo. */
  readonly isUndo?: boolean;
}
