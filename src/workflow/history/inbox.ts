/**
 * The order in which messages and deadlines reach the code of a workflow: the order in which they happened.
 * @module
 */

import { Rejection } from "../../values/rejection.ts";
import type { AnyMessage } from "../../actor/message.ts";
import { withCode } from "../../keyed/error_codes.ts";
import { isEqual } from "../../store/value/workflow_values.ts";
import { INBOX_MAX } from "../limits.ts";
import type { Selector } from "./commands.ts";
import { isOpen, type OpenCommand, sliceContainingWaits } from "./open.ts";

/** A message with metadata. It has no `type`, which distinguishes it from a bare message. */
export interface InboxEnvelope {
  readonly type?: undefined;
  readonly message: AnyMessage;
  /** Identifies the message, if its sender waits for a reply. */
  readonly ticket?: number | undefined;
  /**
   * The name of the last wait or call that had ended when the message arrived, but whose outcome the code had not
   * received yet. The code must get that outcome before it gets this message.
   */
  readonly behind?: string | undefined;
  /**
   * When the message arrived, as Unix time in ms. Waits whose deadline is earlier end before the message is delivered.
   * A stored message may lack it.
   */
  readonly at?: number | undefined;
  /**
   * Set if the message is kept for the key's next run in case this run does not receive it. A `"start"` came from a
   * call of `start`, and causes that next run. A `"message"` is only kept if a next run follows anyway.
   */
  readonly outlasts?: "start" | "message" | undefined;
  /** For a start: see `PendingStart.dueAt`. */
  readonly dueAt?: number | undefined;
  /** For a start: its meta, as JSON, in case it causes the next run. */
  readonly meta?: string | undefined;
}

/** Messages that the code has not taken yet, oldest first. */
export type Inbox = readonly (AnyMessage | InboxEnvelope)[];

/** Wraps a bare inbox message in an envelope, unless it already has one. */
export function envelopeOf(item: AnyMessage | InboxEnvelope): InboxEnvelope {
  return item.type === undefined ? item : { message: item };
}

/** Returns the oldest inbox message that came from a `start` call. */
export function firstStartIn(inbox: Inbox): InboxEnvelope | undefined {
  return inbox.find((item): item is InboxEnvelope => item.type === undefined && item.outlasts === "start");
}

/** The oldest message that a pending `receive` takes: the name of that command, and the position of the message. */
export function nextMatch(open: readonly OpenCommand[], inbox: Inbox): { name: string; at: number } | undefined {
  if (inbox.length === 0) return undefined;
  const receivers = sliceContainingWaits(open).filter(({ type, isPaused }) => type !== undefined && !isPaused);
  if (receivers.length === 0) return undefined;
  const deadline = firstDeadline(open);
  for (const [at, item] of inbox.entries()) {
    const { message, behind, at: cameAt = -Infinity } = envelopeOf(item);
    if (cameAt > deadline || (behind !== undefined && isOpen(open, behind))) return undefined;
    const receiver = receivers.find((selector) => selectorMatches(selector, message));
    if (receiver !== undefined) return { name: receiver.name, at };
  }
  return undefined;
}

/** The names of the waits whose deadline has passed, earliest first. */
export function overdueWaits(open: readonly OpenCommand[], now: number): string[] {
  const due = sliceContainingWaits(open).filter(({ dueAt = Infinity }) => dueAt <= now);
  return due.sort((a, b) => a.dueAt! - b.dueAt!).map(({ name }) => name);
}

/** Returns the waits to time out next: those due by `until`, and before the next message arrived. */
export function nextExpiredWaits(open: readonly OpenCommand[], inbox: Inbox, until: number): string[] {
  const first = firstDeadline(open);
  const nextMessageAt = inbox.map((item) => envelopeOf(item).at).find((at) => at !== undefined && at > first);
  // A message that arrived in the same ms as a deadline may come before it.
  return beforeNextMessage(overdueWaits(open, Math.min(until, (nextMessageAt ?? Infinity) - 1)), inbox);
}

/** The earliest deadline of the pending commands, as Unix time in ms; `Infinity` if none has one. */
export function firstDeadline(open: readonly OpenCommand[]): number {
  return sliceContainingWaits(open).reduce((first, { dueAt = Infinity }) => Math.min(first, dueAt), Infinity);
}

/**
 * Returns the leading part of `names` that the code may get before the next inbox message. `names` lists waits or calls
 * in the order in which they ended; see `InboxEnvelope.behind`.
 */
export function beforeNextMessage(names: string[], inbox: Inbox): string[] {
  if (names.length < 2) return names;
  const endedBefore = new Set(inbox.map((item) => envelopeOf(item).behind));
  const last = names.findIndex((name) => endedBefore.has(name));
  return last < 0 ? names : names.slice(0, last + 1);
}

/** Whether a `receive` takes this message. */
export function selectorMatches({ type, match = {} }: Selector, message: AnyMessage): boolean {
  if (typeof type === "string" ? type !== message.type : !type!.includes(message.type)) return false;
  return Object.entries(match).every(([key, value]) => isEqual(value, message[key as keyof AnyMessage]));
}

/** The reasons for rejecting a message. */
export const MESSAGE_REJECTION_TEXTS: Readonly<Record<"notBegun" | "full" | "ending" | "ended", string>> = {
  notBegun: "The workflow has not begun: start it first, or send with { early: true }",
  full: `${INBOX_MAX} messages wait for the workflow to take them, which is the limit`,
  ending: "The workflow takes no more messages, because it was cancelled, has timed out, or its function has ended",
  ended: "The workflow has ended",
};

/** The rejection of a message that a workflow does not take. */
export function messageRejection(why: keyof typeof MESSAGE_REJECTION_TEXTS): Rejection {
  const rejection = new Rejection(MESSAGE_REJECTION_TEXTS[why]);
  if (why === "ending" || why === "ended") return rejection;
  return withCode(why === "full" ? "inbox-full" : "workflow-not-started", rejection);
}
