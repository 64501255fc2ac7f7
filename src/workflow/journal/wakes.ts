/**
 * Implements `WorkflowRef.wake` in two turns: the first finds the wait, and the second ends exactly that one. So of two
 * overlapping calls, the second cannot end the next wait. Both turns store only events that every release knows.
 * @module
 */

import { firstDeadline } from "../history/inbox.ts";
import { holdOf, isClosed, isDelayed, isPaused, mayRunCode } from "../history/lifecycle.ts";
import { shownName, storedName } from "../history/names.ts";
import { sliceContainingWaits } from "../history/open.ts";
import { tryDeliverMessage } from "./messages.ts";
import type { JournalTurn } from "./turn.ts";

/** One wait of one run. Names alone repeat after `again`, and when a key starts again. */
export interface WaitId {
  readonly name: string;
  readonly round: number;
  readonly startedAt: number | undefined;
}

/**
 * The reply to a request of `wake()` while the code has an outcome, a message or a deadline left to process. Processing
 * that may end the wait or begin another, so the sender must ask again afterwards.
 */
export const CODE_IS_BEHIND = "behind";

/** The name of the start delay, as in `status().waits`. */
const START_DELAY_NAME = "delay";

/** Finds the named sleep. Without a name, finds the sleep that ends first, if the workflow waits for nothing else. */
export function findWait(turn: JournalTurn, name: string | undefined): WaitId | false | typeof CODE_IS_BEHIND {
  const { history } = turn;
  const { round, startedAt, open } = history;
  if (isPaused(history) || holdOf(history) !== undefined) return false;
  if (isDelayed(history)) {
    return (name ?? START_DELAY_NAME) === START_DELAY_NAME && { name: START_DELAY_NAME, round, startedAt };
  }
  if (!mayRunCode(history)) return false;
  // Check this before `isClosed`: code that has not processed its cancel yet may go on to sleep inside a `shield`.
  if (isCodeBehindHistory(turn)) return CODE_IS_BEHIND;
  if (isClosed(history)) return false;
  const sleeps = sliceContainingWaits(open).filter(({ kind }) => kind === "sleep");
  // While a step, a child or a `receive` is pending, a sleep may be its timeout, so the caller must name that sleep.
  if (name === undefined && open.some(({ kind, isPaused }) => kind !== "sleep" && !isPaused)) return false;
  const sleep = name === undefined
    ? sleeps.sort((a, b) => a.dueAt! - b.dueAt!)[0]
    : sleeps.find((one) => shownName(one.name) === storedName(name));
  return sleep !== undefined && { name: shownName(sleep.name), round, startedAt };
}

/** Ends a wait that {@linkcode findWait} has found, unless it has ended since. */
export function endWait(turn: JournalTurn, wait: WaitId): boolean | typeof CODE_IS_BEHIND {
  const { history, host, now } = turn;
  if (wait.round !== history.round || wait.startedAt !== history.startedAt) return false;
  const found = findWait(turn, wait.name);
  if (typeof found !== "object") return found;
  if (isDelayed(history)) turn.change(() => host.admission.endDelay(turn));
  else {
    const { name } = sliceContainingWaits(history.open).find(({ name }) => shownName(name) === wait.name)!;
    turn.persist({ type: "settled", outcomes: [{ name, isSkipped: true }], now });
    turn.wakeRun();
  }
  return true;
}

function isCodeBehindHistory(turn: JournalTurn): boolean {
  const { history, host, ctx } = turn;
  const { heard, entries, open, arrivals } = history;
  if (host.awaitsReaction(ctx.key, history) || tryDeliverMessage(turn)) return true;
  if (heard === entries.length && open.length > 0 && !arrivals?.length && firstDeadline(open) > ctx.now) return false;
  turn.wakeRun();
  return true;
}
