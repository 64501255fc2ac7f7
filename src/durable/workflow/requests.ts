/**
 * What the journal of a workflow is sent, and what it replies.
 * @module
 */

import type { AnyMessage, Message } from "../../message.ts";
import type { AnsweredId } from "../store/turn.ts";
import type { Entry, Settlement, StepResult } from "./commands.ts";
import type { Summary } from "./history.ts";

/** The data that a `Run` needs to start a replay. */
export interface Beginning {
  readonly version: number;
  readonly input?: string | undefined;
  readonly trace?: string | undefined;
  /** See {@linkcode History.heard}. */
  readonly heard: number;
  readonly givenUp: readonly string[];
  readonly undone: readonly string[];
}

/** A page of the history. */
export interface Progress {
  readonly summary: Summary;
  readonly round: number;
  readonly entries: readonly Entry[];
  readonly isLast: boolean;
  /** Only on the first page. */
  readonly beginning?: Beginning | undefined;
  /** The names of `sleep` and `receive` commands past their deadline. Their outcome is stored with the next advance. */
  readonly expired: readonly string[];
  /** Whether the journal accepted the request. */
  readonly isTaken: boolean;
}

/** Starts the workflow. The reply is `false` if it was already started. */
export interface Start extends Message<boolean> {
  readonly type: "start";
  readonly input?: string | undefined;
  /** The caller's trace context, if this message is delivered outside of that trace. */
  readonly trace?: string | undefined;
}
/** Asks for the summary. */
export interface Look extends Message<Summary> {
  readonly type: "look";
}
/** Reads the entries of a round from index `after`. */
export interface Read extends Message<Progress> {
  readonly type: "read";
  readonly round: number;
  readonly after: number;
}
/** The history on which a request of the code is based. */
export interface Basis {
  readonly round: number;
  readonly after: number;
  /** The page that the code was replayed from, if its start or its latest messages were not yet stored then. */
  readonly unconfirmed: Progress | undefined;
}
/** Appends entries after the code has processed the first `after`. Has no effect if the history has changed since. */
export interface Advance extends Message<Progress>, Basis {
  readonly type: "advance";
  readonly entries: readonly Entry[];
  readonly end?: StepResult | undefined;
  /** Idempotency records of the completed steps, which can now be deleted. */
  readonly spent: readonly AnsweredId[];
}
/** Records outcomes without the code processing them, because it has ended or is held. */
export interface Settle extends Message {
  readonly type: "settle";
  readonly round: number;
  readonly outcomes: readonly Settlement[];
  readonly spent: readonly AnsweredId[];
}
/** The code called `again`. */
export interface Repeat extends Message<Progress>, Basis {
  readonly type: "repeat";
  readonly input?: string | undefined;
}
/** A step ran out of tries. It is undone before the code gets the error. */
export interface GiveUp extends Message {
  readonly type: "giveUp";
  readonly name: string;
}
/** A step was undone. */
export interface Undo extends Message {
  readonly type: "undo";
  readonly name: string;
  readonly spent: readonly AnsweredId[];
}
/** All steps were undone. */
export interface Finish extends Message {
  readonly type: "finish";
}
/** A message for the workflow's inbox. */
export interface Deliver extends Message {
  readonly type: "deliver";
  readonly message: AnyMessage;
}
/** A `sleep` has ended, or a `receive` has timed out. */
export interface Wake extends Message {
  readonly type: "wake";
}
/** A process begins to run workflows of this kind. */
export interface Resume extends Message {
  readonly type: "resume";
}
/** Cancels the workflow. */
export interface Cancel extends Message {
  readonly type: "cancel";
  readonly reason: string;
}
/** The retention period of the history has ended. */
export interface Forget extends Message {
  readonly type: "forget";
}
/** Everything that a journal is sent. */
export type JournalMessage =
  | Start
  | Look
  | Read
  | Advance
  | Settle
  | Repeat
  | GiveUp
  | Undo
  | Finish
  | Deliver
  | Wake
  | Resume
  | Cancel
  | Forget;
