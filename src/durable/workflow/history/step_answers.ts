/**
 * When the answers that durable actors keep for a step may all go; see `store/ended_steps.ts`.
 *
 * A fork continues the steps that were running in the part that it copies, under their old idempotency keys. So a
 * terminated workflow keeps its answers for as long as it can be forked. Forks do not know of each other, so neither
 * they nor their original remove all answers to a step that was copied.
 * @module
 */

import { EVERY_ACTOR } from "../../store/ended_steps.ts";
import type { AnsweredId } from "../../store/turn.ts";
import { type Command, hasUndo, undoIdOf } from "./commands.ts";
import { type HistoryView, isTerminated } from "./lifecycle.ts";

/** Whether a step or its undo may have answers that only this workflow needs. An undo belongs to one fork at most. */
export function ownsAnswers({ isTransaction, copiedFrom }: Command, isUndo: boolean): boolean {
  return !isTransaction && (isUndo || copiedFrom === undefined);
}

/** The answers to the steps and undos that `terminate` has interrupted, for the turn that removes their history. */
export function interruptedAnswers(history: HistoryView): AnsweredId[] {
  if (!isTerminated(history)) return [];
  const { entries, forks = [] } = history;
  const shared = forks.reduce((most, { copied = Infinity }) => Math.max(most, copied), 0);
  const steps = entries.slice(shared).flatMap((entry) => "asked" in entry && "id" in entry.asked ? entry.asked : []);
  const open = new Set(history.open.map(({ name }) => name));
  const undone = new Set(history.undone);
  const running = steps.filter((step) => step.kind === "step" && open.has(step.name) && ownsAnswers(step, false));
  // The first attempt of an undo leaves no trace if its process dies, so any that has not ended may have begun.
  const undoing = steps.filter((step) => hasUndo(step) && !undone.has(step.name) && ownsAnswers(step, true));
  const keys = [...running.map(({ id }) => id), ...undoing.map(({ id }) => undoIdOf(id))];
  return keys.map((id) => ({ stream: EVERY_ACTOR, id }));
}
