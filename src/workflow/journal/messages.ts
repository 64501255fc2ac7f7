/**
 * How a user's message passes through a journal: into the inbox, to a `receive`, and back to its sender as a reply.
 * @module
 */

import type { EveryField } from "../../keyed/optional.ts";
import { IDEMPOTENCY_RETENTION_MS } from "../../keyed/limits.ts";
import { isPoll, type TicketReply } from "../history/commands.ts";
import { envelopeOf, type InboxEnvelope, messageRejection, nextMatch } from "../history/inbox.ts";
import {
  hasNextRun,
  type HistoryView,
  isUnderWay,
  mayReply,
  phaseOf,
  receivesMessagesAndDeadlines,
  refusesMessages,
} from "../history/lifecycle.ts";
import { sliceContainingWaits } from "../history/open.ts";
import { INBOX_MAX } from "../limits.ts";
import { lastUndeliveredOutcome } from "./calls.ts";
import { type Advance, type FileReply, replyIdOf } from "./requests.ts";
import type { JournalTurn } from "./turn.ts";
import { warnIfReceiveLostRace } from "./unreceived.ts";

type MessageKeptEvent = Omit<InboxEnvelope, "type"> & { readonly type: "messageKept" };

/**
 * Puts a message into the inbox.
 *
 * @throws {Rejection} If the workflow has not started, is closed to messages, or has a full inbox.
 */
export function acceptMessage(turn: JournalTurn, envelope: InboxEnvelope, isEarly: boolean | undefined): void {
  const { history } = turn;
  const { message, meta, ticket, dueAt, outlasts = hasNextRun(history) ? "message" : undefined } = envelope;
  const isStarted = phaseOf(history) !== "unstarted";
  if (!isStarted && !isEarly) throw messageRejection("notBegun");
  if (refusesMessages(history) && !outlasts) {
    throw messageRejection(isUnderWay(history) ? "ending" : "ended");
  }
  if (history.inbox.length >= INBOX_MAX) throw messageRejection("full");
  const behind = lastUndeliveredOutcome(history, turn.ctx.now);
  const at = turn.now;
  turn.change(() => {
    if (outlasts) {
      const kept = { type: "messageKept", message, ticket, behind, at, dueAt, outlasts, meta } as const;
      turn.persist(kept satisfies EveryField<MessageKeptEvent>);
    } else turn.persist({ type: "enqueued", message, ticket, behind, at });
    if (!turn.host.awaitsReaction(turn.ctx.key, history)) deliverNextMessage(turn);
  });
  wakeForNewCode(turn);
}

/**
 * The histories that {@linkcode wakeForNewCode} has woken. Each loaded history needs only one such wake-up, because the
 * code changes only with a deployment, which loads the history again.
 */
const wokenHistories: WeakSet<HistoryView> = new WeakSet();

/** Wakes a waiting workflow for a message that no stored `receive` takes, because a deployment may have added one. */
function wakeForNewCode(turn: JournalTurn): void {
  const { history } = turn;
  const phase = phaseOf(history);
  if (phase === "unstarted" || phase === "queued" || !receivesMessagesAndDeadlines(history)) return;
  if (history.heard < history.entries.length || wokenHistories.has(history)) return;
  wokenHistories.add(history);
  turn.wakeRun();
}

/**
 * Completes a pending `receive` with the next message, if there is one. The code must have reacted to everything before
 * it, because an earlier outcome may end a race, after which the code no longer needs the message.
 */
export function deliverNextMessage(turn: JournalTurn): void {
  if (canReceiveMessage(turn.history) && !tryDeliverMessage(turn)) warnIfReceiveLostRace(turn);
}

/**
 * Delivers an inbox message to a matching `receive`, and returns whether there was one. A message that arrives while
 * the code is handling an outcome stays in the inbox until the code's next commit. So call this if that commit may
 * never come: when its `Run` was lost, and before the workflow stops receiving messages.
 */
export function tryDeliverMessage(turn: JournalTurn): boolean {
  const { history } = turn;
  const match = canReceiveMessage(history) ? nextMatch(history.open, history.inbox) : undefined;
  if (match !== undefined) turn.persist({ type: "taken", places: [match], now: turn.now });
  return match !== undefined;
}

function canReceiveMessage(history: HistoryView): boolean {
  return history.heard >= history.entries.length && receivesMessagesAndDeadlines(history);
}

/**
 * Called when the code is about to end. A message may have arrived after the code had found the inbox empty, and would
 * then be lost. This delivers that message, even to a `receive` with a timeout of 0 ms that has expired. Returns
 * whether there was a message, in which case the code's pending `advance` is out of date.
 */
export function deliverMessageBeforeEnd(turn: JournalTurn): boolean {
  const { open, inbox, entries } = turn.history;
  if (inbox.length === 0 || !canReceiveMessage(turn.history)) return false;
  const polls = new Set(entries.flatMap((entry) => "asked" in entry && isPoll(entry.asked) ? [entry.asked.name] : []));
  const match = nextMatch(
    open.map((wait) => polls.has(wait.name) ? { ...wait, dueAt: undefined } : wait),
    inbox.map(envelopeOf).map((item) => polls.has(item.behind!) ? { ...item, behind: undefined } : item),
  );
  if (match !== undefined) turn.persist({ type: "taken", places: [match], now: turn.now });
  return match !== undefined;
}

/** Pauses the named `receive` calls, and resumes all others. */
export function pauseReceives(turn: JournalTurn, { paused: names, withCallback = [] }: Advance): void {
  if (names.length === 0 && !turn.history.isExtended) return;
  const paused = new Set(names);
  const changed = sliceContainingWaits(turn.history.open).filter(({ name, isPaused = false }) =>
    isPaused !== paused.has(name)
  );
  if (changed.length === 0) return;
  const toggled = new Set(changed.map(({ name }) => name));
  const toggledWithCallback = withCallback.filter((name) => toggled.has(name));
  turn.persist({
    type: "toggled",
    names: [...toggled],
    withCallback: toggledWithCallback.length === 0 ? undefined : toggledWithCallback,
  });
}

/**
 * Passes the code's replies on for storage in the idempotency table, with one `fileReply` message each. If the code
 * replies to an ask more than once, only the first reply counts.
 */
export function sendReplies(turn: JournalTurn, replies: readonly TicketReply[]): void {
  const { ctx, host, history } = turn;
  const unanswered = new Set(history.unanswered);
  const firstReplies = replies.filter(({ ticket }) => unanswered.delete(ticket));
  if (firstReplies.length > 0) turn.persist({ type: "replied", tickets: firstReplies.map(({ ticket }) => ticket) });
  for (const reply of firstReplies) ctx.tell<FileReply>({ name: host.name }, ctx.key, { type: "fileReply", ...reply });
}

/** Writes a reply to the idempotency table, and wakes the caller that awaits it. */
export function fileReply(turn: JournalTurn, { ticket, value, refusal }: FileReply): void {
  const { ctx, host, history, now: at } = turn;
  // The workflow may have been deleted meanwhile.
  if (history.filing?.includes(ticket)) turn.persist({ type: "filed", ticket });
  const answer = JSON.stringify({ value, refusal });
  ctx.open("reply").answered = { id: replyIdOf(ticket), content: "", answer, at, until: at + IDEMPOTENCY_RETENTION_MS };
  host.wakeAskers(ctx.key, ticket);
}

/** Whether the ask identified by `ticket` may still get a reply. */
export function isReplyPending(history: HistoryView, ticket: number): boolean {
  const { filing, unanswered, inbox } = history;
  if (filing?.includes(ticket)) return true;
  const waiting = inbox.find((item) => envelopeOf(item).ticket === ticket);
  if (waiting !== undefined) return mayReply(history) || envelopeOf(waiting).outlasts !== undefined;
  return mayReply(history) && (unanswered?.includes(ticket) ?? false);
}
