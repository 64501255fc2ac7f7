/**
 * What the `run` table says of the workflows of one kind in one shard.
 * @module
 */

import type { ClockTimer } from "../../../clock.ts";
import { backoffMs } from "../../../internal/waiting/backoff.ts";
import { RETRY } from "../../common/limits.ts";
import type { Shard } from "../../host/shard.ts";
import type { ListedRun, RunChange } from "../../store/runs.ts";
import { isLastPage } from "../../store/store.ts";
import { keyOf } from "../../store/turn.ts";
import type { Backfill } from "./backfill.ts";

/** A row that a turn at `position` has stored. */
interface Stored {
  readonly key: string;
  readonly change: RunChange;
  readonly position: number;
}

/**
 * Keeps the counts and the held workflows of one kind in one shard, as the `run` table has them.
 *
 * It reads them when the shard opens, and then follows its commits. Only the owner of a shard writes, so the figures
 * stay exact without further reads. Rows that are behind are filled in the background.
 */
export class RunIndex {
  /** Why workflows are held, by key. */
  held: Map<string, string> = new Map();
  readonly #kind: string;
  readonly #shard: Shard;
  readonly #backfill: Backfill;
  #unfinished = 0;
  /** The position of the shard when it was counted. */
  #countedAt = 0;
  /** The rows that were stored since the current read began. */
  #meanwhile: Stored[] | undefined;
  #isRefreshing = false;
  #isStale = false;
  #failures = 0;
  #retry: ClockTimer | undefined;

  /** Begins with {@linkcode RunIndex.refresh}. */
  constructor(kind: string, shard: Shard, backfill: Backfill) {
    this.#kind = kind;
    this.#shard = shard;
    this.#backfill = backfill;
  }

  /** How many workflows have started and not ended. */
  get unfinished(): number {
    // While rows are missing, workflows may end that were never counted.
    return Math.max(this.#unfinished, this.held.size);
  }

  /** Takes a row that was stored. */
  stored(stream: string, change: RunChange, position: number): void {
    const stored = { key: keyOf(stream), change, position };
    this.#meanwhile?.push(stored);
    this.#apply(stored);
  }

  /** Reads the table again, and retries until that succeeds. */
  refresh(): void {
    this.#retry?.cancel();
    this.#isStale = true;
    if (this.#isRefreshing || !this.#shard.isOpen) return;
    this.#isRefreshing = true;
    this.#isStale = false;
    // Store errors are reported through commits.
    this.#readAndFill().then((isDone) => this.#refreshed(isDone), () => this.#refreshed(false));
  }

  /** Stops retrying. */
  close(): void {
    this.#retry?.cancel();
  }

  #refreshed(isDone: boolean): void {
    this.#isRefreshing = false;
    this.#meanwhile = undefined;
    this.#failures = isDone ? 0 : this.#failures + 1;
    if (this.#isStale) return this.refresh();
    if (isDone || !this.#shard.isOpen) return;
    const delayMs = backoffMs(this.#failures, RETRY);
    this.#retry = this.#shard.clock.schedule(delayMs, () => this.refresh());
  }

  /** Returns whether nothing is left to do. */
  async #readAndFill(): Promise<boolean> {
    // An import ends this claim, so a pass that it overlaps cannot mark the rows as complete.
    const { store, gate: { claim } } = this.#shard;
    if (await this.#read()) return true;
    const isComplete = await this.#backfill.fill(this.#shard);
    if (isComplete) await store.markIndexed(this.#kind, claim);
    // A journal that this code cannot read is left to the next owner.
    return await this.#read() || !isComplete;
  }

  /** Returns whether the rows are up to date. */
  async #read(): Promise<boolean> {
    const { store } = this.#shard;
    const meanwhile: Stored[] = this.#meanwhile = [];
    const counts = await store.countRuns(this.#kind);
    const held = new Map<string, string>();
    let page: readonly ListedRun[] = [];
    for (let isDone = counts.held === 0; !isDone; isDone = isLastPage(page)) {
      page = await store.runs(this.#kind, "held", page.at(-1));
      for (const { stream, text } of page) held.set(keyOf(stream), JSON.parse(text));
    }
    this.held = held;
    this.#unfinished = counts.unfinished;
    this.#countedAt = counts.position;
    this.#meanwhile = undefined;
    for (const stored of meanwhile) this.#apply(stored);
    return counts.isIndexed;
  }

  #apply({ key, change: { status, text, added }, position }: Stored): void {
    if (position > this.#countedAt) this.#unfinished += added;
    if (status === "held") this.held.set(key, JSON.parse(text));
    else this.held.delete(key);
  }
}
