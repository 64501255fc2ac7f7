/**
 * Checks whether some code can continue a stored workflow or actor, without running a step or a handler.
 * @module
 */

import { systemClock, unixMs } from "../../clock.ts";
import { hasReadState, makeWith, restoreState } from "../actor/durable_actor.ts";
import { callHook, hasHook, isHandled } from "../actor/turn/handlers.ts";
import { HostedKind } from "../actor/hosted_kind.ts";
import { rowName } from "../collection/invocation_rows.ts";
import { HeldBy } from "../common/errors.ts";
import { PAGE_LENGTH, PAGE_ROWS } from "../common/limits.ts";
import { END, NEXT } from "../store/row_keys.ts";
import type { ShardStore } from "../store/store.ts";
import { keyOf } from "../store/turn.ts";
import { decode } from "../value/storable.ts";
import { describe, HeldError } from "../workflow/api/errors.ts";
import { replayHistory } from "../workflow/code/replay_history.ts";
import { removedUndoError } from "../workflow/code/undo_step.ts";
import { hasCodeEnded, type HistoryView, isUnderWay, phaseOf } from "../workflow/history/lifecycle.ts";
import { summaryOf } from "../workflow/history/summary.ts";
import { taskKey } from "../workflow/history/attempt_record.ts";
import type { Versions } from "../workflow/history/versions.ts";
import { Journal } from "../workflow/journal/journal.ts";
import type { JournalHost } from "../workflow/journal/turn.ts";
import { readActor } from "./read_actor.ts";

/** Says what is wrong with a stream, if anything. Rejects only if the store fails. */
export type CompatibilityChecker = (stream: string, store: ShardStore) => Promise<string | undefined>;

/** Checks the workflows of a kind. */
export function workflowChecker(name: string, versions: Versions): CompatibilityChecker {
  // Only the handlers of a journal use its host.
  const journals = new HostedKind(name, () => new Journal({} as JournalHost), { isBuiltIn: true });
  return async (stream, store) => {
    const { state, error } = await readActor(journals, stream, store);
    const history = state as HistoryView | undefined;
    if (history === undefined || !isUnderWay(history)) return error;
    try {
      return (await holdOf(keyOf(stream), history, versions))?.message;
    } catch (error) {
      return (error instanceof HeldError ? error : new HeldError("it has failed", error)).message;
    }
  };
}

/** Checks the actors of a kind. */
export function actorChecker(kind: HostedKind): CompatibilityChecker {
  const sample = kind.make();
  return async (stream, store) => {
    const { loaded, state, error, warnings } = await readActor(kind, stream, store);
    if (error !== undefined || warnings.length > 0) return error ?? warnings[0];
    try {
      if (state !== undefined) start(kind, state);
    } catch (cause) {
      return `Its constructor or started() fails on its state: ${describe(cause)}`;
    }
    for (const { text, version = 0 } of loaded.timers) {
      const message = kind.messages.read(decode(text), version);
      if (message !== undefined && !isHandled(sample, message)) {
        return `It has no handler for its timer "${message.type}"`;
      }
    }
    for (const { name } of await store.collections(stream)) {
      const error = await unreadableRow(kind, stream, name, store);
      if (error !== undefined) return error;
    }
    return undefined;
  };
}

/** Runs the code that a load runs before the first handler. */
function start(kind: HostedKind, state: object): void {
  const fresh = kind.make();
  const actor = hasReadState(fresh) ? makeWith(state, kind.make) : fresh;
  restoreState(actor, state);
  if (hasHook(actor, "started")) callHook(actor, "started");
}

async function unreadableRow(
  kind: HostedKind,
  stream: string,
  name: string,
  store: ShardStore,
): Promise<string | undefined> {
  if (!kind.collections.includes(name)) {
    return `It has rows in the collection "${name}", which the code does not declare`;
  }
  for (let low = "";;) {
    const rows = await store.rowsIn(stream, name, { low, high: END, isReverse: false, limit: PAGE_ROWS }, PAGE_LENGTH);
    if (rows.length === 0) return undefined;
    for (const row of rows) {
      try {
        const warnings: string[] = [];
        const value: unknown = decode(kind.migrateRow(name, row, (warning) => warnings.push(warning)));
        const filled = kind.initialRows.get(name)?.fill(value);
        const warning = warnings[0] ?? filled?.warning;
        if (warning !== undefined) return describe(new HeldBy(rowName(name, row.key), new Error(warning)));
      } catch (cause) {
        return describe(new HeldBy(rowName(name, row.key), cause));
      }
    }
    low = rows.at(-1)!.key + NEXT;
  }
}

/** Does what a `Run` does when it wakes, but stops before storing the code's reaction. */
async function holdOf(key: string, history: HistoryView, versions: Versions): Promise<HeldError | undefined> {
  const { entries, heard, arrivals = [] } = history;
  let stray: HeldError | undefined;
  const misplaced = (error: HeldError) => void (stray ??= error);
  const stored = { beginning: history, entries, summary: summaryOf(history), hasCodeEnded: hasCodeEnded(history) };
  const replay = await replayHistory(versions, stored, { key, clock: systemClock, storeTime: unixMs, misplaced });
  for (const { command: { name }, undo } of replay.steps.values()) {
    if (undo === undefined && history.tries?.[taskKey(name, true)] !== undefined) return removedUndoError(name);
  }
  if (stored.hasCodeEnded) return undefined;
  for (const entry of entries.slice(heard)) if (!("asked" in entry)) await replay.deliver(entry);
  for (const { outcome } of arrivals) await replay.deliver({ settled: outcome });
  await replay.conclude(false);
  // Code that fails before it gets to a cancel is dropped.
  if (phaseOf(history) === "cancelling") return replay.hasSeenCancel ? replay.failure : undefined;
  return replay.failure ?? stray;
}
