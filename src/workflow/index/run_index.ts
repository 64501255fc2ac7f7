/**
 * An in-memory summary of the `run` table for one workflow kind in one shard.
 *
 * @module
 */

import type { ClockTimer } from "../../base/clock.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { RETRY } from "../../keyed/limits.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import type { ListedRun, RunChange } from "../../store/runs.ts";
import { isLastPage } from "../../store/store.ts";
import { keyOf } from "../../keyed/entity_id.ts";
import type { Backfill } from "./backfill.ts";

/** A committed change to a `run` row, with the shard's commit `position`. */
interface CommittedChange {
  readonly key: string;
  readonly change: RunChange;
  readonly position: number;
}

/**
 * Caches the unfinished count and the held workflows of one kind in one shard.
 *
 * The cache is loaded from the `run` table when the shard opens, and updated from each commit. Only the shard's owner
 * writes, so it stays exact without further reads. Missing or stale rows are backfilled in the background.
 */
export class RunIndex {
  /** Why workflows are held, by key. */
  held: Map<string, string> = new Map();
  readonly #kind: string;
  readonly #shard: Shard;
  readonly #backfill: Backfill;
  #unfinished = 0;
  /** The shard's commit position when the counts were read. They include all changes up to it. */
  #countedAtPosition = 0;
  /** The rows that were stored since the current read began. */
  #changesDuringRead: CommittedChange[] | undefined;
  #isRefreshing = false;
  #isStale = false;
  #failures = 0;
  #retryTimer: ClockTimer | undefined;

  /** The index is empty until {@linkcode RunIndex.refresh} is called. */
  constructor(kind: string, shard: Shard, backfill: Backfill) {
    this.#kind = kind;
    this.#shard = shard;
    this.#backfill = backfill;
  }

  /** How many workflows have started and not ended. */
  get unfinished(): number {
    // The counter can be too low while index rows are missing, because workflows that were never counted may end.
    return Math.max(this.#unfinished, this.held.size);
  }

  /** Applies a committed change of a `run` row. */
  stored(entityId: string, change: RunChange, position: number): void {
    const stored = { key: keyOf(entityId), change, position };
    this.#changesDuringRead?.push(stored);
    this.#apply(stored);
  }

  /** Reads the table again, and retries until that succeeds. */
  refresh(): void {
    this.#retryTimer?.cancel();
    this.#isStale = true;
    if (this.#isRefreshing || !this.#shard.isOpen) return;
    this.#isRefreshing = true;
    this.#isStale = false;
    this.#readAndFill().then((isDone) => this.#finishRefresh(isDone), (error) => {
      this.#shard.retrying(this.#kind, error);
      this.#finishRefresh(false);
    });
  }

  /** Stops retrying. */
  close(): void {
    this.#retryTimer?.cancel();
  }

  #finishRefresh(isDone: boolean): void {
    this.#isRefreshing = false;
    this.#changesDuringRead = undefined;
    this.#failures = isDone ? 0 : this.#failures + 1;
    if (this.#isStale) return this.refresh();
    if (isDone || !this.#shard.isOpen) return;
    const delayMs = backoffMs(this.#failures, RETRY);
    this.#retryTimer = this.#shard.clock.schedule(delayMs, () => this.refresh());
  }

  /** Loads the counts, and backfills the table if necessary. Returns `false` if a retry is needed. */
  async #readAndFill(): Promise<boolean> {
    // Take the shard's claim before reading. An import invalidates the claim, and `markIndexed` then has no effect. So
    // a backfill that overlaps an import cannot mark the table as complete.
    const { store, gate: { claim } } = this.#shard;
    if (await this.#read()) return true;
    const isComplete = await this.#backfill.fill(this.#shard);
    if (isComplete) await store.markIndexed(this.#kind, claim);
    // Do not retry for unreadable journals. The shard's next owner may have code that can read them.
    return await this.#read() || !isComplete;
  }

  /** Loads the counts and the held workflows. Returns `false` if the table needs a backfill. */
  async #read(): Promise<boolean> {
    const { store } = this.#shard;
    const changesDuringRead: CommittedChange[] = this.#changesDuringRead = [];
    const counts = await store.countRuns(this.#kind);
    const held = new Map<string, string>();
    let page: readonly ListedRun[] = [];
    for (let isDone = counts.held === 0; !isDone; isDone = isLastPage(page)) {
      page = await store.runs(this.#kind, "held", page.at(-1));
      for (const { stream: entityId, text } of page) held.set(keyOf(entityId), JSON.parse(text));
    }
    this.held = held;
    this.#unfinished = counts.unfinished;
    this.#countedAtPosition = counts.position;
    this.#changesDuringRead = undefined;
    for (const stored of changesDuringRead) this.#apply(stored);
    return counts.isIndexed;
  }

  #apply({ key, change: { status, text, added }, position }: CommittedChange): void {
    if (position > this.#countedAtPosition) this.#unfinished += added;
    if (status === "held") this.held.set(key, JSON.parse(text));
    else this.held.delete(key);
  }
}
