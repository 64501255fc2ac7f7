/**
 * Distinguishes one persistently failing workflow from many that fail briefly, which a count cannot do.
 *
 * The `run` table lists the failing workflows of all shards, even during a long backoff, but not how long each has been
 * failing. So this module tracks one page of them until all have recovered, and then moves to the next page. Each poll
 * reads one or two pages, however many workflows fail and whichever nodes run them.
 *
 * @module
 */

import type { FoundRun, RunPosition, RunStore } from "../../store/runs.ts";
import { LISTED_RUNS_MAX } from "../limits.ts";
import { FILTER_FLAGS, labelsOf } from "./run_row.ts";

const BEFORE_NEWEST_RUN: RunPosition = { startedAt: Number.MAX_SAFE_INTEGER, stream: "" };

/** Measures for how long some workflow of a kind has been failing. It reads the store only in `poll`. */
export class FailureWatch {
  /** How long some workflow has been failing at every poll, as of the latest poll. */
  failingMs = 0;
  readonly #kind: string;
  readonly #store: Pick<RunStore, "findRuns">;
  /** The workflows that have been failing since `#since`, newest first. */
  #tracked: readonly RunPosition[] = [];
  #since = 0;
  #nextPage: RunPosition = BEFORE_NEWEST_RUN;
  #polling: Promise<void> | undefined;

  constructor(kind: string, store: Pick<RunStore, "findRuns">) {
    this.#kind = kind;
    this.#store = store;
  }

  /** Updates `failingMs`. Concurrent calls share one poll. */
  poll(now: number): Promise<void> {
    return this.#polling ??= this.#poll(now).finally(() => this.#polling = undefined);
  }

  async #poll(now: number): Promise<void> {
    this.#tracked = await this.#stillFailing();
    if (this.#tracked.length === 0) {
      const page = await this.#read(Number.MIN_SAFE_INTEGER, this.#nextPage);
      this.#tracked = withoutPaused(page);
      this.#since = now;
      this.#nextPage = page[LISTED_RUNS_MAX - 1] ?? BEFORE_NEWEST_RUN;
    }
    this.failingMs = now - this.#since;
  }

  async #stillFailing(): Promise<readonly RunPosition[]> {
    const newest = this.#tracked[0];
    const oldest = this.#tracked.at(-1);
    if (newest === undefined || oldest === undefined) return [];
    // The bound is exclusive, so use the smallest entity id after `newest` to include it.
    const page = await this.#read(oldest.startedAt, { ...newest, stream: `${newest.stream}\x01` });
    const entityIds = new Set(this.#tracked.map(({ stream: entityId }) => entityId));
    return withoutPaused(page).filter(({ stream: entityId }) => entityIds.has(entityId));
  }

  #read(since: number, before: RunPosition): Promise<readonly FoundRun[]> {
    const { tag, statuses } = FILTER_FLAGS.isFailing;
    return this.#store.findRuns({ kind: this.#kind, tag, since, before, limit: LISTED_RUNS_MAX }, statuses);
  }
}

/** Filters out paused workflows, which are not retried and are already known to an operator. */
function withoutPaused(rows: readonly FoundRun[]): RunPosition[] {
  return rows.filter((row) => !labelsOf(row).isPaused).map(({ startedAt, stream: entityId }) => ({
    startedAt,
    stream: entityId,
  }));
}
