/**
 * The `transaction` steps that may still commit when their workflow is terminated. Each is closed afterwards, and the
 * history gets the results of those that have committed.
 * @module
 */

import { type Command, type Entry, undoIdOf } from "./commands.ts";
import type { History } from "./history.ts";
import { isOpen } from "./open.ts";
import { taskKey } from "./attempt_record.ts";

/** A step or an undo, with its idempotency key. */
export interface OpenTransaction {
  readonly name: string;
  readonly id: string;
  readonly isUndo: boolean;
}

type TransactionFields = Pick<History, "entries" | "open" | "admitted" | "undone" | "tries">;

/** Whether the entry asks for a `transaction` step. */
export function asksForTransaction(entry: Entry): boolean {
  return "asked" in entry && entry.asked.isTransaction === true;
}

/** The transactions whose undo may have started: those in `undoing`, those with attempts, and the next one due. */
export function undosInDoubt(history: TransactionFields, undoing: readonly string[] = []): string[] {
  const done = new Set(history.undone);
  for (const entry of history.entries) {
    if ("settled" in entry && entry.settled.refusal !== undefined) done.add(entry.settled.name);
    if ("asked" in entry && entry.asked.undoes !== undefined) done.add(entry.asked.undoes);
  }
  return stepsOf(history)
    .filter(({ name, isTransaction, noUndo }) => isTransaction && !noUndo && !done.has(name))
    .map(({ name }) => name)
    .filter((name) => !isOpen(history.open, name))
    .filter((name, at, all) => at === all.length - 1 || undoing.includes(name) || history.tries?.[taskKey(name, true)]);
}

/** Lists the transactions that may still commit: pending steps that may have started, and the named undos. */
export function openTransactionsOf(history: TransactionFields, undos: readonly string[]): OpenTransaction[] {
  return stepsOf(history).flatMap(({ name, id, isTransaction }, order): OpenTransaction[] => {
    if (undos.includes(name)) return [{ name, id: undoIdOf(id), isUndo: true }];
    const mayHaveBegun = isTransaction && order < (history.admitted ?? Infinity) && isOpen(history.open, name);
    return mayHaveBegun ? [{ name, id, isUndo: false }] : [];
  });
}

function stepsOf({ entries }: TransactionFields): Extract<Command, { id: string }>[] {
  return entries.flatMap((entry) => "asked" in entry && "id" in entry.asked ? entry.asked : []);
}
