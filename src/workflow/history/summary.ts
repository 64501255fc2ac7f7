/**
 * A compact view of a history without its entries, which the journal sends in replies.
 *
 * @module
 */

import { COMMANDS } from "./commands.ts";
import type { Labels } from "./labels.ts";
import {
  hasNextRun,
  type HistoryView,
  isClosed,
  isDelayed,
  type Lifecycle,
  phaseOf,
  queueStateOf,
  RUNNING_FLAGS,
  runTimeOf,
  withFlags,
  workStateOf,
} from "./lifecycle.ts";
import { shownName } from "./names.ts";
import { type OpenCommand, sliceContainingWaits } from "./open.ts";
import type { StepFailure } from "./attempt_record.ts";
import type { Version } from "./versions.ts";
import type { DurableAddress } from "./watcher.ts";

/** The current status of a workflow. Nodes send it to each other, so its fields keep their meaning. */
export interface Summary extends Lifecycle, Labels {
  /** How many steps are done. */
  readonly done: number;
  /** The last step that has begun. */
  readonly step?: string | undefined;
  /** `"delay"`, `"queue"`, or the latest pending `sleep` or `receive`, or else a pending `call`. */
  readonly waits?: string | undefined;
  /** When the wait named by `waits` started. `until` is its deadline. */
  readonly since?: number | undefined;
  readonly until?: number | undefined;
  /** How many calls are pending. */
  readonly calls?: number | undefined;
  readonly parent?: DurableAddress | undefined;
  /** The text of the last rejection. */
  readonly refusal?: string | undefined;
  readonly version?: Version | undefined;
  readonly failure?: StepFailure | undefined;
  /** Whether another run follows, whose result is then the one to wait for. */
  readonly hasNextRun?: true | undefined;
}

/** A placeholder summary for a workflow that is only known to be running. */
export const RUNNING_SUMMARY: Summary = { ...RUNNING_FLAGS, done: 0 };

export function summaryOf(history: HistoryView): Summary {
  const { done, step, calls, refusal, version, failure, shown, tags } = history;
  const { waits, since, until } = waitOf(history);
  const parent = history.parent && { kind: history.parent.kind, key: history.parent.key };
  const next = hasNextRun(history) || undefined;
  return withFlags(
    { done, step, waits, since, until, calls, parent, refusal, version, failure, shown, tags, hasNextRun: next },
    history,
  );
}

function waitOf(history: HistoryView): Pick<Summary, "waits" | "since" | "until"> {
  if (isDelayed(history)) return { waits: "delay", since: history.startedAt, until: history.delay!.until };
  if (queueStateOf(history) === "waiting") return { waits: "queue", since: runTimeOf(history) };
  if (workStateOf(history) === "ready") return { waits: "queue" };
  const isAwaited = ({ kind, isPaused }: OpenCommand) => !COMMANDS[kind].delaysEnd && !isPaused;
  const wait = isClosed(history) ? undefined : sliceContainingWaits(history.open).findLast(isAwaited);
  if (wait !== undefined) return { waits: shownName(wait.name), since: wait.since, until: wait.dueAt };
  if (history.calls === undefined || phaseOf(history) === "ended") return {};
  const call = history.open.findLast(({ kind }) => kind === "call");
  return { waits: call?.name, since: call?.since };
}
