/**
 * Has the journals of the next jobs loaded while the current ones work, so that no slot waits for that read.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import type { StoredJob } from "../../store/jobs.ts";
import type { JobBoard } from "./job_board.ts";
import { PRELOADED_JOBS_MAX } from "./limits.ts";
import type { Holder } from "./slots.ts";
import type { DispatcherTerm } from "./term.ts";

/** Keeps about as many journals loaded ahead as jobs work, and at most twice as many. The groups share them. */
export class Preloader {
  readonly #board: JobBoard;
  readonly #term: DispatcherTerm;
  readonly #seen: WeakSet<StoredJob> = new WeakSet();
  /** The keys to load next. They are sent together, so that they share a read. */
  readonly #due: Set<string> = new Set();

  constructor(board: JobBoard, term: DispatcherTerm) {
    this.#board = board;
    this.#term = term;
  }

  /** Called when a job is granted a slot. */
  granted({ key, group }: Holder): void {
    const { slots, waiting: { lines } } = this.#board;
    this.#due.delete(key);
    if (lines.size > PRELOADED_JOBS_MAX) return;
    const jobs = lines.get(group)?.jobs ?? [];
    const batchSize = Math.min(slots.working, PRELOADED_JOBS_MAX / 2);
    const last = Math.max(0, jobs.length - Math.ceil(2 * batchSize / lines.size));
    for (let at = last; at < jobs.length && !this.#seen.has(jobs[at]!); at++) {
      this.#seen.add(jobs[at]!);
      this.#due.add(jobs[at]!.key);
    }
    if (this.#due.size < batchSize) return;
    for (const next of this.#due) this.#term.preload(next).catch(ignore("The grant loads the journal"));
    this.#due.clear();
  }
}
