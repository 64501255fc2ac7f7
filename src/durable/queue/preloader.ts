/**
 * Has the journals of the next jobs loaded while the current ones work, so that no slot waits for that read.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import type { StoredJob } from "../store/jobs.ts";
import type { JobBoard } from "./job_board.ts";
import { PRELOADED_JOBS_MAX } from "./limits.ts";
import type { Group } from "./slots.ts";
import type { DispatcherTerm } from "./term.ts";

/** Keeps about as many journals loaded ahead as jobs work, and at most twice as many. The groups share them. */
export class Preloader {
  readonly #board: JobBoard;
  readonly #term: DispatcherTerm;
  readonly #requested: WeakSet<StoredJob> = new WeakSet();

  constructor(board: JobBoard, term: DispatcherTerm) {
    this.#board = board;
    this.#term = term;
  }

  /** Called when a job of `group` is granted a slot. Asks for many journals at a time, which then share a read. */
  granted(group: Group): void {
    const { slots, waiting: { lines } } = this.#board;
    const jobs = lines.get(group)?.jobs;
    if (!jobs?.length || lines.size > PRELOADED_JOBS_MAX) return;
    const ahead = Math.min(slots.working, PRELOADED_JOBS_MAX / 2) / lines.size;
    if (this.#requested.has(jobs.at(-Math.ceil(ahead)) ?? jobs[0]!)) return;
    for (const job of jobs.slice(-Math.ceil(2 * ahead)).reverse()) {
      if (!this.#requested.has(job)) this.#term.preload(job.key).catch(ignore("The grant loads the journal"));
      this.#requested.add(job);
    }
  }
}
