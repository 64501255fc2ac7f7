/**
 * The `run` table of one shard in memory.
 * @module
 */

import { compareText } from "../../keyed/key_range.ts";
import {
  compareRuns,
  type FoundRun,
  isEnded,
  type ListedRun,
  NO_TAGS,
  type RunRange,
  type RunRow,
  type RunTally,
  type UndoneRange,
  type UnfinishedStatus,
} from "../runs.ts";
import type { EventRow } from "../turn.ts";
import { kindOf } from "../../keyed/entity_id.ts";

/** Keeps the rows of workflows by entity id. It has no index, so every read visits all of them. */
export class MemoryRuns {
  readonly #rows: Map<string, FoundRun> = new Map();

  /** Upserts a workflow's row. `events` are the workflow's journal, and supply missing start and end times. */
  put(entityId: string, row: RunRow, events: readonly EventRow[]): void {
    const { status, version, text, tags = NO_TAGS } = row;
    const startedAt = this.#rows.get(entityId)?.startedAt ?? row.startedAt ?? events[0]?.at ?? 0;
    const endedAt = isEnded(status) ? row.endedAt ?? events.at(-1)?.at ?? 0 : undefined;
    this.#rows.set(
      entityId,
      { stream: entityId, status, version, startedAt, endedAt, text, tags } satisfies Required<FoundRun>,
    );
  }

  delete(entityId: string): void {
    this.#rows.delete(entityId);
  }

  hasEnded(entityId: string): boolean {
    return isEnded(this.#rows.get(entityId)?.status ?? "running");
  }

  /** The workflows of a kind with a status that come after `after`, oldest first. */
  list(kind: string, status: UnfinishedStatus, after?: ListedRun): ListedRun[] {
    return this.#rows.values()
      .filter((row) => row.status === status && kindOf(row.stream) === kind)
      .filter((row) => after === undefined || compareRuns(row, after) > 0)
      .map(({ stream: entityId, startedAt, text }) => ({ stream: entityId, startedAt, text }))
      .toArray().sort(compareRuns);
  }

  unfinishedKinds(): string[] {
    const unfinished = this.#rows.values().filter(({ status }) => !isEnded(status));
    return [...new Set(unfinished.map(({ stream: entityId }) => kindOf(entityId)))];
  }

  /** Finds the workflows in a range that have one of `statuses`, newest first. */
  find({ kind, tag, since, before, limit }: RunRange, statuses: readonly RunRow["status"][]): FoundRun[] {
    const found = this.#rows.values()
      .filter((row) => statuses.includes(row.status) && kindOf(row.stream) === kind)
      .filter((row) => row.startedAt >= since && compareRuns(row, before) < 0)
      .filter((row) => tag === undefined || JSON.parse(row.tags).includes(tag));
    return newestRuns([...found], limit);
  }

  /** Finds the undone workflows in a range, the last to end first. */
  findUndone({ kind, before, limit }: UndoneRange): FoundRun[] {
    const found = this.#rows.values()
      .filter((row) => row.status === "undone" && kindOf(row.stream) === kind && compareEnds(row, before) < 0);
    return lastEndedRuns([...found], limit);
  }
}

/** Returns the `limit` most recently ended workflows, the last to end first. */
export function lastEndedRuns(rows: readonly FoundRun[], limit: number): FoundRun[] {
  return rows.toSorted((a, b) => compareEnds(b, a)).slice(0, limit);
}

function compareEnds(a: FoundRun, b: Pick<FoundRun, "endedAt" | "stream">): number {
  return a.endedAt! - b.endedAt! || compareText(a.stream, b.stream);
}

/** Returns the `limit` most recently started workflows, newest first. */
export function newestRuns(rows: readonly FoundRun[], limit: number): FoundRun[] {
  return rows.toSorted((a, b) => compareRuns(b, a)).slice(0, limit);
}

/** Counts the rows that were found in a range, and returns the last one if the limit was reached. */
export function tallyOf(found: readonly FoundRun[], { limit }: RunRange): RunTally {
  const last = found[limit - 1];
  return { count: found.length, last: last && { startedAt: last.startedAt, stream: last.stream } };
}
