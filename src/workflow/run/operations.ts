/**
 * The operations on a workflow, which are sent as JSON to the process that owns its shard.
 *
 * @module
 */

import type { ForkNote, ForkOrigin, ForkPage } from "../history/fork.ts";
import type { StoredRejection } from "../history/refusal.ts";
import type { RepairCondition } from "../index/condition.ts";
import type { HistoryRange } from "../index/history_pages.ts";

/** An operation. With `onlyIf`, it rejects unless the workflow meets that condition. */
export type WorkflowOperation = NamedOperation & { readonly onlyIf?: RepairCondition | undefined };

type NamedOperation =
  | { readonly name: "status"; readonly whenCaughtUp?: true }
  /** Returns an `OutputStatus`. */
  | { readonly name: "output" }
  /** Waits for the end, and returns the summary. May return earlier, in which case the caller asks again. */
  | { readonly name: "wait" }
  /** Waits for the workflow's reply to the ask identified by `ticket`, and returns it. */
  | { readonly name: "reply"; readonly ticket: number }
  /** Begins to load the journal of a job that is about to get its slot. */
  | { readonly name: "preload" }
  | { readonly name: "retry" }
  /** Retries with another code version. Returns a boolean or an error text. */
  | { readonly name: "move"; readonly version: string }
  | ({ readonly name: "history" } & HistoryRange)
  | { readonly name: "pause" | "resume" | "delete" | "rerun" }
  | { readonly name: "readFork"; readonly from: string | undefined; readonly after: number }
  | { readonly name: "readForkCalls"; readonly from: string | undefined; readonly to: string }
  | { readonly name: "writeFork"; readonly origin: ForkOrigin; readonly page: ForkPage }
  | { readonly name: "noteFork"; readonly note: ForkNote; readonly endedAt: number | undefined }
  /** Skips only the step or only its undo. */
  | { readonly name: "skipOnly"; readonly step: string; readonly result: string | undefined; readonly isUndo: boolean }
  /** Fails a step or a call with a rejection. */
  | { readonly name: "skipAsFailed"; readonly step: string; readonly refusal: StoredRejection }
  /** Returns the name of the wait that it has ended, or `false`. */
  | { readonly name: "wake"; readonly wait: string | undefined }
  | { readonly name: "terminate"; readonly reason: string }
  | { readonly name: "skip"; readonly step: string; readonly result: string | undefined };
