/**
 * The parent's side of `call`, `start`, `tell` and `cancel`: the tells that these commands become, and the order in
 * which the outcomes of calls reach the code. The child's side is in `callers.ts`.
 * @module
 */

import type { TurnContext } from "../actor/turn_context.ts";
import { PAGE_LENGTH } from "../limits.ts";
import { type Entry, ENTRY_LENGTH, lengthOf, type Outgoing, type Settlement } from "./commands.ts";
import type { History } from "./history.ts";
import { beforeNextMessage } from "./inbox.ts";
import { findOpen, type Open } from "./open.ts";
import type * as Request from "./requests.ts";
import { cancelByTell, type Watcher } from "./watchers.ts";

/**
 * The outcome of a call that the code has not got yet. It becomes an entry with the code's reaction: as an entry of its
 * own it would spoil an advance that is on its way, and each child of a wide fan-out would cost a replay.
 */
export interface Arrival {
  readonly outcome: Settlement;
  /** When the child reported it, in ms since 1970. */
  readonly at: number;
}

/** The calls that the code no longer waits for, because it is being undone for this reason. */
export interface Withdrawn {
  readonly names: readonly string[];
  readonly reason: string;
}

/** Sends the commands among these new entries. Returns the outcomes of those that are complete with that. */
export function sendCommands(
  ctx: TurnContext,
  kind: string,
  history: History,
  entries: readonly Entry[],
): Settlement[] {
  const outcomes: Settlement[] = [];
  for (const entry of entries) {
    if (!("asked" in entry && "to" in entry.asked)) continue;
    const command = entry.asked;
    // One that was cancelled at once has its outcome already.
    if (findOpen(history.open, command.name) === undefined) continue;
    send(ctx, kind, history, command);
    if (command.kind !== "call") outcomes.push({ name: command.name });
  }
  return outcomes;
}

function send(ctx: TurnContext, kind: string, history: History, command: Outgoing): void {
  const { to, text, timeout } = command;
  const target = { name: to.kind };
  const self = { kind, key: ctx.key };
  const start = { input: text, sentAt: ctx.now, parentTrace: history.trace };
  switch (command.kind) {
    case "call": {
      const ancestors = [self, ...history.ancestors?.filter((ancestor) => ancestor.kind !== kind) ?? []];
      const caller = { ...callerOf(ctx, kind, command), timeout };
      return ctx.tell<Request.Call>(target, to.key, { type: "call", caller, start: { ...start, ancestors } });
    }
    case "start":
      return ctx.tell<Request.Start>(target, to.key, { type: "start", ...start, parent: self });
    case "tell":
      return ctx.tell({ ...target, ...command.toWorkflow && { "~workflow": true } }, to.key, JSON.parse(text!));
    case "cancel":
      return cancelByTell(ctx, to, text!);
  }
}

/** Cancels, or terminates, the children of those of these commands that are calls without an outcome. */
export function withdrawCalls(
  ctx: TurnContext,
  kind: string,
  commands: readonly (Open | undefined)[],
  how: Pick<Request.Withdraw, "reason" | "terminates">,
): void {
  for (const open of commands) {
    if (open?.to === undefined || open.hasArrived) continue;
    const caller = callerOf(ctx, kind, open);
    ctx.tell<Request.Withdraw>({ name: open.to.kind }, open.to.key, { type: "withdraw", caller, ...how });
  }
}

/** Names start over with `again`, so the note of a call has its id too. */
function callerOf(ctx: TurnContext, kind: string, { id, name }: Pick<Open, "id" | "name">): Watcher {
  return { kind, key: ctx.key, note: `${id} ${name}`, isCall: true };
}

/** The id of the call with this note. */
export function callIdOf(note: string): string {
  return note.slice(0, note.indexOf(" "));
}

/** The named call, if it still waits for its child. */
export function pendingCall({ open, isOver }: History, name: string): Open | undefined {
  const call = isOver ? undefined : findOpen(open, name);
  return call?.kind === "call" && !call.hasArrived ? call : undefined;
}

/** Like `pendingCall`, for the note that the child was given. */
export function pendingCallOf(history: History, note: string): Open | undefined {
  const id = callIdOf(note);
  const call = pendingCall(history, note.slice(id.length + 1));
  return call?.id === id ? call : undefined;
}

/** The outcomes that the code gets next: those that came before the next message, and before the time `until`. */
export function nextArrivals({ arrivals = [], inbox }: History, until: number): Settlement[] {
  const outcomes: Settlement[] = [];
  let length = 0;
  for (const { outcome, at } of arrivals) {
    if (at >= until || length >= PAGE_LENGTH) break;
    outcomes.push(outcome);
    length += ENTRY_LENGTH + lengthOf(outcome);
  }
  return outcomes.slice(0, beforeNextMessage(outcomes.map(({ name }) => name), inbox).length);
}
