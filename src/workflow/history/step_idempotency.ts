/**
 * Decides when to delete the idempotency records that durable actors store to deduplicate a step; see
 * `store/ended_steps.ts`.
 *
 * A fork resumes the copied steps that were running, with their old idempotency keys, so a terminated workflow keeps
 * its records while it can be forked. Forks do not know of each other, so neither they nor the original delete all
 * records of a copied step.
 *
 * @module
 */

import { ANY_ENTITY_ID } from "../../store/ended_steps.ts";
import type { IdempotencyRecordId } from "../../store/turn.ts";
import { type Command, hasUndo, undoIdOf } from "./commands.ts";
import { type HistoryView, isTerminated } from "./lifecycle.ts";

/**
 * Whether a step or its undo may have idempotency records that no other workflow needs. A step that was copied into a
 * fork shares its records with the original workflow, but its undo does not.
 */
export function ownsIdempotencyRecords({ isTransaction, copiedFrom }: Command, isUndo: boolean): boolean {
  return !isTransaction && (isUndo || copiedFrom === undefined);
}

/** Lists the idempotency records of steps and undos that `terminate` interrupted, to be deleted with the history. */
export function interruptedIdempotencyRecords(history: HistoryView): IdempotencyRecordId[] {
  if (!isTerminated(history)) return [];
  const { entries, forks = [] } = history;
  const entriesSharedWithForks = forks.reduce((most, { copied = Infinity }) => Math.max(most, copied), 0);
  const steps = entries.slice(entriesSharedWithForks).flatMap((entry) =>
    "asked" in entry && "id" in entry.asked ? entry.asked : []
  );
  const open = new Set(history.open.map(({ name }) => name));
  const undone = new Set(history.undone);
  const running = steps.filter((step) =>
    step.kind === "step" && open.has(step.name) && ownsIdempotencyRecords(step, false)
  );
  // Nothing is stored when the first attempt of an undo begins. So assume that any undo which has not ended may have
  // begun.
  const undoing = steps.filter((step) => hasUndo(step) && !undone.has(step.name) && ownsIdempotencyRecords(step, true));
  const keys = [...running.map(({ id }) => id), ...undoing.map(({ id }) => undoIdOf(id))];
  return keys.map((id) => ({ stream: ANY_ENTITY_ID, id }));
}
