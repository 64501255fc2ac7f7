/**
 * The commands that the code of a workflow issues, and their outcomes, as they are stored.
 * @module
 */

import type { Refusal } from "./refusal.ts";

/**
 * What distinguishes the kinds of commands. One that `runsHere` is work for the process that has the workflow, so the
 * next process must resume it; the journal completes the others. A pending one that `delaysEnd` keeps the workflow from
 * ending; the others are dropped when the code ends.
 */
export const COMMANDS = {
  step: { runsHere: true, delaysEnd: true },
  sleep: { runsHere: false, delaysEnd: false },
  receive: { runsHere: false, delaysEnd: false },
} as const;

/** The messages that a `receive` takes: those of a `type`, or of one of several, that have the fields of `match`. */
export interface Selector {
  readonly type?: string | readonly string[] | undefined;
  readonly match?: Readonly<Record<string, unknown>> | undefined;
}

/** When a wait ends: at `until`, in ms since 1970, or else `ms` after it was stored. */
export interface Deadline {
  readonly ms?: number | undefined;
  readonly until?: number | undefined;
}

/** An operation that the workflow code requests. */
export type Command =
  /** `id` is a UUID: the idempotency key of each try. Format 1 does not say whether a step has an undo. */
  | { readonly kind: "step"; readonly name: string; readonly id: string; readonly noUndo?: true | undefined }
  | ({ readonly kind: "sleep"; readonly name: string } & Deadline)
  | ({ readonly kind: "receive"; readonly name: string } & Deadline & Selector);

/** A result or a rejection. `value` is the text of `encodeValue`, and absent if the result is `undefined`. */
export interface StepResult {
  readonly value?: string | undefined;
  readonly refusal?: Refusal | undefined;
}

/** The number of characters in a result. */
export function lengthOf({ value = "", refusal }: StepResult): number {
  return refusal === undefined ? value.length : JSON.stringify(refusal).length;
}

/** The outcome of a command. `ticket` identifies a message whose sender waits for a reply. */
export interface Settlement extends StepResult {
  readonly name: string;
  readonly ticket?: number | undefined;
  /** Whether an operator has provided it. */
  readonly isSkipped?: true | undefined;
}

/** The outcome of a step that the workflow no longer needs, and that never ran. */
export const NOT_BEGUN: StepResult = { refusal: { text: "The step was cancelled before it began" } };

/** Whether this is that outcome. */
export function isNotBegun({ refusal }: StepResult): boolean {
  return refusal?.text === NOT_BEGUN.refusal!.text;
}

/** The reply of the code to the message with this ticket. */
export interface TicketReply extends StepResult {
  readonly ticket: number;
}

/** What happens to the code: a command has completed, or the workflow was cancelled for a reason. */
export type Stimulus = { readonly settled: Settlement } | { readonly cancelled: string };

/** An entry of the history. `at` is when it was stored, in ms since 1970, unless an earlier release has done that. */
export type Entry = ({ readonly asked: Command } | Stimulus) & { readonly at?: number | undefined };

/** The approximate length of an entry without its value. */
export const ENTRY_LENGTH = 100;
