/**
 * The journal's decisions about irreversible steps; see `history/irreversible.ts`.
 * @module
 */

import { type Entry, NOT_BEGUN } from "../history/commands.ts";
import { irreversibleMarkOf, mayBeMarked } from "../history/lifecycle.ts";
import { findOpen } from "../history/open.ts";
import type { JournalTurn } from "./turn.ts";

/**
 * Ends the new irreversible steps of a workflow that was cancelled or has timed out, in the commit that stores them.
 * The earlier steps will be undone, so these steps must not begin even in a `shield`.
 */
export function refuseIrreversibleSteps(turn: JournalTurn): void {
  const { history } = turn;
  if (irreversibleMarkOf(history) === undefined || mayBeMarked(history)) return;
  const pending = history.open.filter(({ isIrreversible }) => isIrreversible);
  turn.persist({ type: "settled", outcomes: pending.map(({ name }) => ({ name, ...NOT_BEGUN })), now: turn.now });
}

/** Stores the outcomes with an irreversible effect among the entries that `again` discards, as their marks stay. */
export function settleIrreversibleSteps(turn: JournalTurn, entries: readonly Entry[]): void {
  const outcomes = entries
    .flatMap((entry) => "settled" in entry ? entry.settled : [])
    .filter(({ name, hasLastingEffect }) => hasLastingEffect || findOpen(turn.history.open, name)?.isIrreversible);
  if (outcomes.length > 0) turn.persist({ type: "settled", outcomes, now: turn.now });
}
