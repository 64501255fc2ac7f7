/**
 * The `run` table of one shard in memory.
 * @module
 */

import { compareText } from "../key_range.ts";
import { isEnded, type ListedRun, type RunRow, type UnfinishedStatus } from "../runs.ts";
import { type EventRow, kindOf } from "../turn.ts";

/** Keeps the rows of workflows by stream. */
export class MemoryRuns {
  readonly #rows: Map<string, ListedRun & Pick<RunRow, "status">> = new Map();

  /** Adds or replaces a row. `events` are those of its journal. */
  put(stream: string, { status, startedAt, text }: RunRow, events: readonly EventRow[]): void {
    const first = this.#rows.get(stream)?.startedAt ?? startedAt ?? events[0]?.at ?? 0;
    this.#rows.set(stream, { stream, status, startedAt: first, text });
  }

  delete(stream: string): void {
    this.#rows.delete(stream);
  }

  /** Whether there is a row which says that the workflow has ended. */
  hasEnded(stream: string): boolean {
    return isEnded(this.#rows.get(stream)?.status ?? "running");
  }

  /** The workflows of a kind with a status that come after `after`, oldest first. */
  list(kind: string, status: UnfinishedStatus, after?: ListedRun): ListedRun[] {
    return this.#rows.values()
      .filter((row) => row.status === status && kindOf(row.stream) === kind)
      .filter((row) => after === undefined || compareRuns(row, after) > 0)
      .map(({ stream, startedAt, text }) => ({ stream, startedAt, text }))
      .toArray().sort(compareRuns);
  }
}

function compareRuns(a: ListedRun, b: ListedRun): number {
  return a.startedAt - b.startedAt || compareText(a.stream, b.stream);
}
