/**
 * Reports messages that a workflow has accepted, and that its code does not get.
 * @module
 */

import { deliveryFailed, type DurableEvent } from "../../keyed/events.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import { decode } from "../../keyed/value/storable.ts";
import type { Entry } from "../history/commands.ts";
import { envelopeOf, type Inbox, type InboxEnvelope, selectorMatches } from "../history/inbox.ts";
import { hasNextRun, type HistoryView, phaseOf } from "../history/lifecycle.ts";
import { sliceContainingWaits } from "../history/open.ts";
import type { ReportUnreceived } from "./requests.ts";
import type { JournalTurn } from "./turn.ts";

/** Reports the unreceived messages of a workflow that has ended, or has expired without starting. */
export function reportUnreceived(turn: JournalTurn, inbox: Inbox): void {
  const { ctx, host, history } = turn;
  const isStarted = phaseOf(history) !== "unstarted";
  const isFollowedByRun = hasNextRun(history);
  const discarded = inbox.map(envelopeOf).filter(({ outlasts }) => !outlasts || !isFollowedByRun);
  // Skip asks, because their senders get an error anyway.
  const lost = [...consumedButUnprocessed(history), ...discarded].filter(({ ticket }) => ticket === undefined);
  if (lost.length === 0) return;
  const messageTypes = lost.map(({ message }) => message.type);
  const request: ReportUnreceived = { type: "reportUnreceived", messageTypes, isStarted, hostedAt: host.hostedAt };
  for (const event of eventsOf(turn, request)) turn.emitWhenStored(event);
  // The process may die before it learns that this turn is stored.
  ctx.tell<ReportUnreceived>({ name: host.name }, ctx.key, request);
}

/** Makes the report again, unless the process that has stored the request still has the workflow. */
export function repeatReport(turn: JournalTurn, request: ReportUnreceived): void {
  if (request.hostedAt === turn.host.hostedAt) return;
  for (const event of eventsOf(turn, request)) turn.host.emit(event);
}

function eventsOf({ ctx, host }: JournalTurn, { messageTypes, isStarted }: ReportUnreceived): DurableEvent[] {
  const source = isStarted ? "receive" : "tell";
  const error = new Error(
    isStarted ? "The workflow has ended without receiving this message" : "The workflow was not started within a day",
  );
  return messageTypes.map((messageType) =>
    deliveryFailed(entityIdOf(host.name, ctx.key), { source, messageType, tries: 1, isRetried: false, error })
  );
}

/** Returns the message that a `receive` consumed, if the code was abandoned before it could process it. */
function consumedButUnprocessed({ entries, heard }: HistoryView): InboxEnvelope[] {
  const next = entries[heard];
  if (next === undefined || !("settled" in next) || next.settled.value === undefined) return [];
  const { name, value, ticket } = next.settled;
  const isItsReceive = (entry: Entry) =>
    "asked" in entry && entry.asked.name === name && entry.asked.kind === "receive";
  return entries.some(isItsReceive) ? [{ message: decode(value), ticket }] : [];
}

/**
 * Warns if the latest message stays in the inbox because its `receive` has lost a race, although the code has attached
 * a `then` callback to that `receive`. The user probably expects the callback to run.
 */
export function warnIfReceiveLostRace({ ctx, host, history: { open, inbox } }: JournalTurn): void {
  if (inbox.length === 0) return;
  const { message } = envelopeOf(inbox.at(-1)!);
  if (!sliceContainingWaits(open).some((wait) => wait.isPaused && wait.hasCallback && selectorMatches(wait, message))) {
    return;
  }
  host.warn(ctx.key, {
    topic: `passed over ${message.type}`,
    text: `The message "${message.type}" stays in the inbox, because its receive() has lost a race, so the ` +
      "callback in its then() does not run. If that sets a flag, keep the promise out of races; otherwise call " +
      "receive() within a function of race()",
  });
}
