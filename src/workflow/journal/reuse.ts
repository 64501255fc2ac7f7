/**
 * Checks a start or a call of a key that was already started. A caller may join a running workflow, but must not get
 * the outcome of different work that happens to have the same key.
 * @module
 */

import { entityIdOf } from "../../keyed/entity_id.ts";
import { decodeValue, isEqual } from "../../store/value/workflow_values.ts";
import { type HistoryView, isEnding, phaseOf, roundOf, willBeUndone } from "../history/lifecycle.ts";
import type { DurableAddress, Watcher } from "../history/watcher.ts";
import type { StartFields } from "./requests.ts";
import type { JournalTurn } from "./turn.ts";

/** A suspicious reuse of a workflow key. It is always reported, and with `isRefused` a call is also rejected. */
export interface KeyReuse {
  readonly reason: string;
  readonly isRefused: boolean;
  /** What to do instead of using a new key. */
  readonly remedy?: string;
}

/**
 * Returns the problem with a start of a used key, if there is one. `sender` is the workflow that sent the start, by
 * `start` or `call`.
 */
export function checkKeyReuse(
  history: HistoryView,
  start: StartFields,
  sender: Watcher | undefined,
): KeyReuse | undefined {
  const { parent, endedAt = Infinity, undoneBy } = history;
  if (phaseOf(history) === "unstarted") return undefined;
  if (hasOtherInput(history, start.input)) return rejectedReuse("that key was started with other input before");
  if (sender === undefined) return undefined;
  const endedBeforeSender = endedAt < (start.parentStartedAt ?? -Infinity);
  const isParent = parent?.kind === sender.kind && parent.key === sender.key;
  // A workflow may start a child, and call it later.
  if (isParent && (parent.isCall || !sender.isCall)) {
    if (sender.run !== parent.run) return rejectedReuse("an earlier run of the same workflow has used that key");
    if (!endedBeforeSender) return rejectedReuse("the same workflow has used that key before");
    const reason = "it is a child of an earlier workflow with the same key, which was deleted";
    return { reason, isRefused: true, remedy: "delete() its children too before starting that key again" };
  }
  const isUndone = phaseOf(history) === "ended" && willBeUndone(history);
  if (sender.hasUndo && undoneBy !== undefined && !isUndone) {
    return rejectedReuse("another call of that key has an undo, and both might run");
  }
  if (parent === undefined || !endedBeforeSender) return undefined;
  const reason = `it was run for /${entityIdOf(parent.kind, parent.key)}, and had ended before this workflow began`;
  return { reason, isRefused: false };
}

/**
 * Emits the event `"key-reused"` once the turn is committed. A start that is merely redelivered also looks like a
 * reuse, but its turn is discarded as a duplicate, and so emits nothing.
 */
export function reportReuse(turn: JournalTurn, { reason }: KeyReuse, sender: DurableAddress | undefined): void {
  const by = sender && { by: { kind: sender.kind, key: sender.key } };
  turn.emitWhenStored({ kind: "key-reused", workflow: turn.host.name, key: turn.ctx.key, ...by, reason });
}

/**
 * Warns if a start with new input is ignored because its key has already run. `start()` returns `false` in that case,
 * but few programs check that result.
 */
export function warnOfDroppedStart({ ctx, host, history }: JournalTurn, { input }: StartFields): void {
  if (!isEnding(history) || !hasOtherInput(history, input)) return;
  const text = "start() has returned false and dropped its input, because this key has already run with other input. " +
    "Use a new key, or host the kind with the option rerun";
  host.warn(ctx.key, { topic: "dropped start", text, isAdvice: true });
}

function rejectedReuse(reason: string): KeyReuse {
  return { reason, isRefused: true };
}

function hasOtherInput(history: HistoryView, input: string | undefined): boolean {
  const { input: current, firstInput } = history;
  const round = roundOf(history);
  // An earlier release has not kept the first input.
  if (round > 0 && firstInput === undefined) return false;
  const first = round === 0 ? current : firstInput || undefined;
  return first !== input && !isEqual(decodeValue(first), decodeValue(input));
}
