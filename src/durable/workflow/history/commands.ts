/**
 * The commands that the code of a workflow issues, and their outcomes, as they are stored.
 * @module
 */

import type { ErrorCode } from "../../common/error_codes.ts";
import { PAGE_LENGTH } from "../../common/limits.ts";
import { codeOfOlderRefusal } from "../../common/older_errors.ts";
import type { StoredRejection } from "./refusal.ts";
import type { DurableAddress } from "./watcher.ts";

/**
 * What distinguishes the kinds of commands. One that `runsHere` is work for the process that has the workflow, so the
 * next process must resume it; the journal completes the others. A pending one that `delaysEnd` keeps the workflow from
 * ending; the others are dropped when the code ends. In a replay, all that delay the end count as steps.
 */
export const COMMANDS = {
  step: { runsHere: true, delaysEnd: true },
  sleep: { runsHere: false, delaysEnd: false },
  receive: { runsHere: false, delaysEnd: false },
  call: { runsHere: false, delaysEnd: true },
  start: { runsHere: false, delaysEnd: true },
  tell: { runsHere: false, delaysEnd: true },
  cancel: { runsHere: false, delaysEnd: true },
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
  /** For a strict kind that has asked for a negative time: how many ms ago the deadline was. `ms` is 0 then. */
  readonly ago?: number | undefined;
}

/** A command for another workflow or an actor. The turn that stores it sends it. */
export interface Outgoing {
  readonly kind: "call" | "start" | "tell" | "cancel";
  readonly name: string;
  readonly id: string;
  readonly noUndo?: true | undefined;
  readonly to: DurableAddress;
  /** The input, the text of the message, or the reason of a cancel. */
  readonly text?: string | undefined;
  /** Ms after which a call cancels its child. */
  readonly timeout?: number | undefined;
  /** Marks a tell whose receiver is a workflow. */
  readonly toWorkflow?: true | undefined;
}

/** An operation that the workflow code requests. */
export type Command =
  & (
    /** `id` is a UUID: the idempotency key of each attempt. Format 1 does not say whether a step has an undo. */
    | { readonly kind: "step"; readonly name: string; readonly id: string; readonly noUndo?: true | undefined }
    | ({ readonly kind: "sleep"; readonly name: string } & Deadline)
    | ({ readonly kind: "receive"; readonly name: string } & Deadline & Selector)
    | Outgoing
  )
  & {
    /** In a fork: the key of the workflow that has issued it. */
    readonly copiedFrom?: string | undefined;
    /** Marks the step that runs the undo of the named one, whose branch `race` or `map` has cancelled. */
    readonly undoes?: string | undefined;
    /** Marks a `transaction` step. */
    readonly isTransaction?: true | undefined;
  };

/** Whether a command is complete once it is stored. It has no undo, so no step runner needs its outcome. */
export function isOneWay({ kind }: Pick<Command, "kind">): boolean {
  return kind === "start" || kind === "tell" || kind === "cancel";
}

/** Whether it is a wait of 0 ms, with which the code looks for a message that is there already. */
export function isPoll(command: Command): boolean {
  return !("id" in command) && command.ms === 0 && command.ago === undefined;
}

/** A call that was refused, because it came after a cancel or a return. Only readers of the history look at it. */
export interface LateCall {
  readonly kind: Command["kind"];
  readonly name: string;
  /** How many entries came before it. */
  readonly position: number;
  readonly at?: number | undefined;
}

/** Derives the idempotency key of an undo, which must differ from the step's. */
export function undoIdOf(id: string): string {
  const last = Number.parseInt(id.at(-1)!, 16) ^ 1;
  return id.slice(0, -1) + last.toString(16);
}

/** Whether the code that has issued it had an undo for it. A step of format 1 may have had one. */
export function hasUndo(command: Command): boolean {
  return (command.kind === "step" || command.kind === "call") && !command.noUndo;
}

/** A result or a rejection. `value` is the text of `encodeValue`, and absent if the result is `undefined`. */
export interface StepResult {
  readonly value?: string | undefined;
  readonly refusal?: StoredRejection | undefined;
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
  /** Whether the step was given up, and an operator has skipped its undo. */
  readonly isUndoSkipped?: true | undefined;
  /** Whether the code no longer needed it, so that its rejection is no error of the workflow. */
  readonly isLost?: true | undefined;
}

/** The code of a rejection, if there is one. */
export function codeOfRefusal(refusal: StoredRejection | undefined): ErrorCode | undefined {
  return refusal && (refusal.code ?? codeOfOlderRefusal(refusal.text));
}

/** The outcome of a step that the workflow no longer needs, and that never ran. */
export const NOT_BEGUN: StepResult = {
  refusal: { text: "The step was cancelled before it began", code: "step-not-begun" },
};

/** Whether this is that outcome. */
export function isNotBegun({ refusal }: StepResult): boolean {
  return codeOfRefusal(refusal) === "step-not-begun";
}

/** The reply of the code to the message with this ticket. */
export interface TicketReply extends StepResult {
  readonly ticket: number;
}

/** A cancel, with its reason. One that `keepsResult` came after the result, and ends only what is still running. */
export interface Cancellation {
  readonly cancelled: string;
  readonly keepsResult?: true | undefined;
}

/** What happens to the code: a command has completed, or the workflow was cancelled. */
export type Stimulus = { readonly settled: Settlement } | Cancellation;

/** An entry of the history. `at` is when it was stored, in ms since 1970; format 1 does not record that. */
export type Entry = ({ readonly asked: Command } | Stimulus) & {
  readonly at?: number | undefined;
  /** The time and the random values that the code got while it reacted to this outcome or cancel. */
  readonly seen?: Seen | undefined;
  /** On the first entry: the time and the random values that the code got before any outcome or cancel. */
  readonly seenAtStart?: Seen | undefined;
};

/** The time in ms since 1970, the first result of `Math.random`, and the UUIDs that the code got in one reaction. */
export interface Seen {
  readonly now?: number;
  readonly random?: number;
  /** How often the code has called `Math.random`. */
  readonly draws?: number;
  readonly uuids?: readonly string[];
  /** The races that were decided in that reaction, by name: the position of the function that ended first. */
  readonly winners?: Readonly<Record<string, number>>;
}

/** Whether a node of format 1 would misread the entry. */
export function isExtension(entry: Entry): boolean {
  if ("settled" in entry) return entry.settled.refusal?.subclass !== undefined;
  if (!("asked" in entry) || entry.asked.kind === "step") return false;
  const { asked } = entry;
  return "to" in asked || asked.until !== undefined ||
    (asked.kind === "receive" && (asked.match !== undefined || Array.isArray(asked.type)));
}

/** The approximate length of an entry without its value. */
export const ENTRY_LENGTH = 100;

/** The length of a UUID in a list. */
const UUID_LENGTH = 39;

/** The approximate length of an entry. */
export function lengthOfEntry(entry: Entry): number {
  const uuids = (entry.seen?.uuids?.length ?? 0) + (entry.seenAtStart?.uuids?.length ?? 0);
  const length = ENTRY_LENGTH + uuids * UUID_LENGTH;
  if (!("asked" in entry)) return length + ("settled" in entry ? lengthOf(entry.settled) : 0);
  const { asked } = entry;
  return length + asked.name.length + ("to" in asked ? asked.to.key.length + (asked.text?.length ?? 0) : 0);
}

/** The approximate length of the entry for an outcome. */
export function lengthOfOutcome({ outcome }: { readonly outcome: Settlement }): number {
  return ENTRY_LENGTH + lengthOf(outcome);
}

/** The index after the last item of the page that begins at `from`. A page has at least one, however long that is. */
export function pageEnd<T>(items: readonly T[], from: number, lengthOfItem: (item: T) => number): number {
  let to = from;
  for (let length = 0; to < items.length && length < PAGE_LENGTH; to++) length += lengthOfItem(items[to]!);
  return to;
}

/**
 * The outcome of a call that the code has not received yet. It becomes an entry only together with the code's reaction.
 * As a separate entry, it would invalidate an advance that is on its way, and each child of a wide fan-out would cost a
 * replay.
 */
export interface Arrival {
  readonly outcome: Settlement;
  /** When the child reported it, in ms since 1970. */
  readonly at: number;
}
