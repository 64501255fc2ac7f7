/**
 * Checks a start or a call of a key that was already started. A caller may join a running workflow, but must not get
 * the outcome of different work that happens to have the same key.
 * @module
 */

import { streamOf } from "../../store/turn.ts";
import { decodeValue, isEqual } from "../../value/values.ts";
import { type HistoryView, phaseOf, willBeUndone } from "../history/lifecycle.ts";
import type { Address, Watcher } from "../history/watcher.ts";
import type { StartFields } from "./requests.ts";
import type { JournalTurn } from "./turn.ts";

/** What is wrong with a use of a key. A call that `isRefused` gets a `Rejection`; all are reported. */
export interface Reuse {
  readonly reason: string;
  readonly isRefused: boolean;
  /** What to do instead of using a new key. */
  readonly remedy?: string;
}

/** What is wrong with this start, if anything. `sender` is the workflow that has sent it, by `start` or `call`. */
export function reuseOf(history: HistoryView, start: StartFields, sender: Watcher | undefined): Reuse | undefined {
  const { parent, endedAt = Infinity, undoneBy } = history;
  if (phaseOf(history) === "unstarted") return undefined;
  if (hasOtherInput(history, start.input)) return refused("that key was started with other input before");
  if (sender === undefined) return undefined;
  const endedBeforeSender = endedAt < (start.parentStartedAt ?? -Infinity);
  const isParent = parent?.kind === sender.kind && parent.key === sender.key;
  // A workflow may start a child, and call it later.
  if (isParent && (parent.isCall || !sender.isCall)) {
    if (!endedBeforeSender) return refused("the same workflow has used that key before");
    const reason = "it is a child of an earlier workflow with the same key, which was deleted";
    return { reason, isRefused: true, remedy: "delete() its children too before starting that key again" };
  }
  const isUndone = phaseOf(history) === "ended" && willBeUndone(history);
  if (sender.hasUndo && undoneBy !== undefined && !isUndone) {
    return refused("another call of that key has an undo, and both might run");
  }
  if (parent === undefined || !endedBeforeSender) return undefined;
  const reason = `it was run for /${streamOf(parent.kind, parent.key)}, and had ended before this workflow began`;
  return { reason, isRefused: false };
}

/** Emits the event for a reuse. */
export function reportReuse({ ctx, host }: JournalTurn, { reason }: Reuse, sender: Address | undefined): void {
  const by = sender && { by: { kind: sender.kind, key: sender.key } };
  host.emit({ kind: "key-reused", workflow: host.name, key: ctx.key, ...by, reason });
}

function refused(reason: string): Reuse {
  return { reason, isRefused: true };
}

function hasOtherInput({ round, input: current, firstInput }: HistoryView, input: string | undefined): boolean {
  // An earlier release has not kept the first input.
  if (round > 0 && firstInput === undefined) return false;
  const first = round === 0 ? current : firstInput || undefined;
  return first !== input && !isEqual(decodeValue(first), decodeValue(input));
}
