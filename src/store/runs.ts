/**
 * The `run` table: one row for each workflow, so that workflows can be counted and found without loading them. The rows
 * are derived from the journals, and are written in their commits. They are not exported.
 * @module
 */

import { compareText } from "../keyed/key_range.ts";
import { afterPrefix } from "./turn.ts";
import { entityIdOf } from "../keyed/entity_id.ts";

/** The statuses of a workflow that has started and not ended. */
export const UNFINISHED_STATUSES = ["running", "undoing", "held"] as const;

/** One of {@linkcode UNFINISHED_STATUSES}. */
export type UnfinishedStatus = typeof UNFINISHED_STATUSES[number];

/** The statuses of a workflow that has started. */
export const STATUSES: readonly RunRow["status"][] = [...UNFINISHED_STATUSES, "done", "undone"];

/** The value of `RunRow.tags` for a workflow without tags. */
export const NO_TAGS = "[]";

/** A workflow's row in the `run` table. */
export interface RunRow {
  readonly status: UnfinishedStatus | "done" | "undone";
  /** The name or number of the workflow's code version, as JSON. */
  readonly version: string;
  /** Unix time in milliseconds. Defaults to the time of the journal's first event, and never changes once stored. */
  readonly startedAt: number | undefined;
  /** Unix time in milliseconds. For an ended workflow, defaults to the time of the journal's last event. */
  readonly endedAt: number | undefined;
  /** The reason why the workflow is held, failing or undone, as JSON. Empty otherwise. */
  readonly text: string;
  /** The workflow's distinct search tags, as a JSON array. No tag contains `\0` or a lone surrogate. */
  readonly tags?: string;
}

/** A turn's update to a workflow's row in the `run` table. */
export interface RunChange extends RunRow {
  /** By how much the turn changes the number of unfinished workflows. */
  readonly added: number;
}

/** A row of an unfinished workflow, as it is listed. */
export interface ListedRun {
  readonly stream: string;
  readonly startedAt: number;
  /** The reason why the workflow is held or failing, as JSON, or else empty. */
  readonly text: string;
}

/** The unfinished workflows of a kind in a shard, at one moment. */
export interface RunCounts {
  /** The shard's position (its number of stored turns) when the counts were read. */
  readonly position: number;
  /**
   * Whether the table of runs, from which the counts come, is up to date. It is not after an import, or after a version
   * of Cinema that does not know this table has written to the shard.
   */
  readonly isIndexed: boolean;
  /** The number of unfinished workflows, including held ones. */
  readonly unfinished: number;
  readonly held: number;
}

/** A workflow's key, and whether its `run` row shows that it has ended. Such a row needs no backfill. */
export interface JournalKey {
  readonly key: string;
  readonly hasEnded: boolean;
}

/** A position in the order of a kind's workflows, which are sorted by start time and then by entity id. */
export interface RunPosition {
  readonly startedAt: number;
  readonly stream: string;
}

/** A range of a kind's workflows by start time, which is read newest first. */
export interface RunRange {
  readonly kind: string;
  /** Only workflows that have this among their {@linkcode RunRow.tags}. */
  readonly tag: string | undefined;
  /** The inclusive lower bound of the start time. */
  readonly since: number;
  /** The exclusive upper bound of the range. */
  readonly before: RunPosition;
  /** The maximum number of workflows. */
  readonly limit: number;
}

/** A position in the order of a kind's undone workflows, which are sorted by end time and then by entity id. */
export interface EndPosition {
  readonly endedAt: number;
  readonly stream: string;
}

/** A range of a kind's undone workflows by end time. `before` is its exclusive upper bound. */
export interface UndoneRange extends Pick<RunRange, "kind" | "limit"> {
  readonly before: EndPosition;
}

/** A row of the `run` table with all its columns, as a search returns it. */
export interface FoundRun extends Required<RunRow>, RunPosition {
  readonly startedAt: number;
}

/** The number of workflows in a range. If the count reaches the limit, `last` is the oldest one counted. */
export interface RunTally {
  readonly count: number;
  readonly last: RunPosition | undefined;
}

/** Queries on the `run` table across all shards. The cost of a read depends only on its limit. */
export interface RunStore {
  /** Whether the rows of a kind are up to date in every shard. See {@linkcode RunCounts.isIndexed}. */
  isIndexed(kind: string): Promise<boolean>;
  /** Finds the workflows in `range` with one of `statuses`, which must be distinct. Reads a consistent snapshot. */
  findRuns(range: RunRange, statuses: readonly RunRow["status"][]): Promise<readonly FoundRun[]>;
  /** Finds the undone workflows in `range`, the last to end first. */
  findUndone(range: UndoneRange): Promise<readonly FoundRun[]>;
  /** Counts the workflows in a range that have a status. */
  tallyRuns(range: RunRange, status: RunRow["status"]): Promise<RunTally>;
  /** The kinds that have unfinished workflows, in any order. Its cost depends only on the number of kinds. */
  unfinishedKinds(): Promise<readonly string[]>;
  /** Lists the kinds with a due timer in a shard that no live node owns. Only shared stores implement this. */
  overdueKinds?(): Promise<readonly string[]>;
}

/** Orders workflows by start time, oldest first, and then by entity id. */
export function compareRuns(a: RunPosition, b: RunPosition): number {
  return a.startedAt - b.startedAt || compareText(a.stream, b.stream);
}

/** Returns the half-open range of entity ids that covers a kind's keys greater than `after`. */
export function journalRange(kind: string, after: string | undefined): readonly [from: string, before: string] {
  // Keys cannot contain `\0`, so appending `\x01` gives the smallest key greater than `after`.
  return [entityIdOf(kind, after === undefined ? "" : `${after}\x01`), afterPrefix(entityIdOf(kind, ""))];
}

/** Whether a workflow with this status has ended. */
export function isEnded(status: RunRow["status"]): boolean {
  return status === "done" || status === "undone";
}
