/**
 * Checks whether code is compatible with a stored workflow or actor, without running a step or a handler.
 * @module
 */

import { systemClock, unixMs } from "../base/clock.ts";
import { constructWithState, hasReadState, restoreState } from "../durable/actor/durable_actor.ts";
import { callHook, hasHook, isHandled } from "../durable/actor/turn/handlers.ts";
import { HostedKind } from "../durable/actor/hosted_kind.ts";
import { checkReplacedCollections } from "../durable/actor/upgrade/replaced_collections.ts";
import { rowName } from "../durable/collection/invocation_rows.ts";
import { HeldBy } from "../keyed/errors.ts";
import { PAGE_ROWS } from "../keyed/limits.ts";
import { PAGE_LENGTH } from "../store/limits.ts";
import { AFTER_ALL_KEYS, SUCCESSOR_SUFFIX } from "../store/row_keys.ts";
import type { ShardStore } from "../store/store.ts";
import { keyOf } from "../keyed/entity_id.ts";
import { decode } from "../keyed/value/storable.ts";
import { HeldError } from "./api/errors.ts";
import { describeWithCauses } from "../durable/repair/causes.ts";
import { replayHistory } from "./code/replay_history.ts";
import { removedUndoError } from "./code/undo_step.ts";
import { hasCodeEnded, type HistoryView, isUnderWay, outcomeOf, phaseOf } from "./history/lifecycle.ts";
import { summaryOf } from "./history/summary.ts";
import { taskKey } from "./history/attempt_record.ts";
import type { Versions } from "./history/versions.ts";
import { Journal } from "./journal/journal.ts";
import type { JournalHost } from "./journal/turn.ts";
import { readActor } from "../durable/repair/read_actor.ts";

/** Describes why a stored actor or workflow is incompatible with the code, if so. Rejects only if the store fails. */
export type CompatibilityChecker = (entityId: string, store: ShardStore) => Promise<string | undefined>;

/** Creates the compatibility check for a kind of workflow, which replays each unfinished history. */
export function workflowChecker(name: string, versions: Versions): CompatibilityChecker {
  // An empty `JournalHost` suffices: only the journal's handlers use it, and no handler runs here.
  const journals = new HostedKind(name, () => new Journal({} as JournalHost), { isBuiltIn: true });
  return async (entityId, store) => {
    const { state, error } = await readActor(journals, entityId, store);
    const history = state as HistoryView | undefined;
    if (history === undefined || !isUnderWay(history)) return error;
    try {
      return (await holdErrorOf(keyOf(entityId), history, versions))?.message;
    } catch (error) {
      return (error instanceof HeldError ? error : new HeldError("it has failed", error)).message;
    }
  };
}

/** Creates the compatibility check for a kind of actor, which reads the stored state, timers and rows. */
export function actorChecker(kind: HostedKind): CompatibilityChecker {
  const sample = kind.make();
  return async (entityId, store) => {
    const { loaded, state, error, warnings } = await readActor(kind, entityId, store);
    if (error !== undefined || warnings.length > 0) return error ?? warnings[0];
    try {
      if (state !== undefined) runStartHooks(kind, state);
    } catch (cause) {
      return `Its constructor or started() fails on its state: ${describeWithCauses(cause)}`;
    }
    for (const { text, version = 0 } of loaded.timers) {
      const message = kind.messages.read(decode(text), version);
      if (message !== undefined && !isHandled(sample, message)) {
        return `It has no handler for its timer "${message.type}"`;
      }
    }
    const collections = await store.collections(entityId);
    try {
      checkReplacedCollections(kind, collections, state);
    } catch (error) {
      return describeWithCauses(error);
    }
    for (const { name } of collections) {
      const error = await describeUnreadableRow(kind, entityId, name, store);
      if (error !== undefined) return error;
    }
    return undefined;
  };
}

/** Runs the actor's constructor and `started` hook on `state`, as loading the actor would. */
function runStartHooks(kind: HostedKind, state: object): void {
  const fresh = kind.make();
  const actor = hasReadState(fresh) ? constructWithState(state, kind.make) : fresh;
  restoreState(actor, state);
  if (hasHook(actor, "started")) callHook(actor, "started");
}

async function describeUnreadableRow(
  kind: HostedKind,
  entityId: string,
  name: string,
  store: ShardStore,
): Promise<string | undefined> {
  if (!kind.collections.includes(name)) {
    return `It has rows in the collection "${name}", which the code does not declare`;
  }
  for (let low = "";;) {
    const rows = await store.rowsIn(
      entityId,
      name,
      { low, high: AFTER_ALL_KEYS, isReverse: false, limit: PAGE_ROWS },
      PAGE_LENGTH,
    );
    if (rows.length === 0) return undefined;
    for (const row of rows) {
      try {
        const warnings: string[] = [];
        const value: unknown = decode(kind.migrateRow(name, row, (warning) => warnings.push(warning)));
        const filled = kind.initialRows.get(name)?.fill(value);
        const warning = warnings[0] ?? filled?.warning;
        if (warning !== undefined) return describeWithCauses(new HeldBy(rowName(name, row.key), new Error(warning)));
      } catch (cause) {
        return describeWithCauses(new HeldBy(rowName(name, row.key), cause));
      }
    }
    low = rows.at(-1)!.key + SUCCESSOR_SUFFIX;
  }
}

/** Replays a workflow as a resuming `Run` would, but stores nothing. Returns the error that would hold it, if any. */
async function holdErrorOf(key: string, history: HistoryView, versions: Versions): Promise<HeldError | undefined> {
  const { entries, heard, arrivals = [] } = history;
  let illegalCallError: HeldError | undefined;
  const recordIllegalCall = (error: HeldError) => void (illegalCallError ??= error);
  const stored = { beginning: history, entries, summary: summaryOf(history), hasCodeEnded: hasCodeEnded(history) };
  const replay = await replayHistory(versions, stored, {
    key,
    clock: systemClock,
    storeTime: unixMs,
    onIllegalCall: recordIllegalCall,
  });
  for (const { command: { name }, undo } of replay.steps.values()) {
    if (undo === undefined && history.tries?.[taskKey(name, true)] !== undefined) return removedUndoError(name);
  }
  if (stored.hasCodeEnded) return undefined;
  for (const entry of entries.slice(heard)) if (!("asked" in entry)) await replay.deliver(entry);
  for (const { outcome } of arrivals) await replay.deliver({ settled: outcome });
  await replay.conclude(outcomeOf(history) === undefined);
  // In a workflow that is being cancelled, a failure counts only if the replay has reached the cancellation.
  if (phaseOf(history) === "cancelling") return replay.hasSeenCancel ? replay.failure : undefined;
  return replay.failure ?? illegalCallError;
}
