/**
 * Queues the steps that have no task yet, and stores the _admitted_ count: how many steps may have started. A
 * cancellation drops the other steps, even after a restart.
 *
 * Usually no count is stored, which means all steps and costs no write. A wide fan-out stores a count, and so does a
 * run that stops. The count must then be raised before another step starts.
 *
 * @module
 */

import { Queue } from "../../base/data/queue.ts";
import type { JournalMessage } from "../journal/journal.ts";

interface Recorder {
  record(message: JournalMessage): Promise<unknown>;
}

/** The queue of a workflow's steps that are in its history, but have no task yet. */
export class PendingSteps {
  readonly names: Queue<string> = new Queue();
  /** The number of steps that may have started; undefined means all. See `History.admitted`. */
  admitted: number | undefined;
  /** Pending while a change of `admitted` is being committed. Steps wait for it. */
  admitting: Promise<unknown> | undefined;
  readonly #run: Recorder;
  /** Whether a write of `admitted` is queued behind an earlier one. It will store the latest count. */
  #isChangeQueued = false;
  /** How many steps have left this queue; undefined means all. */
  #dequeuedCount: number | undefined;

  constructor(run: Recorder) {
    this.#run = run;
  }

  /**
   * Records that `count` steps have left this queue. If no admitted count is stored yet, this stores `count`. Otherwise
   * the stored count is raised later, by `admitReleased`, when one of those steps is about to start.
   */
  release(count: number | undefined): void {
    this.#dequeuedCount = count;
    if (this.admitted === undefined) this.admit(count);
  }

  /** Stores that the steps which have left this queue may have begun. */
  admitReleased(): void {
    this.admit(this.#dequeuedCount);
  }

  /** Lowers the stored count of started steps. The write is sent immediately, as the run may be about to stop. */
  lowerAdmitted(count: number): void {
    if (count >= (this.admitted ?? Infinity)) return;
    this.admitted = count;
    this.#trackCommit(Promise.all([this.admitting, this.#run.record({ type: "admit", count })]));
  }

  /** Stores how many steps may have begun; undefined means all. */
  admit(count: number | undefined): void {
    if (count === this.admitted || (count ?? Infinity) < (this.admitted ?? 0)) return;
    this.admitted = count;
    if (this.#isChangeQueued) return;
    this.#isChangeQueued = true;
    const record = () => {
      this.#isChangeQueued = false;
      return this.#run.record({ type: "admit", count: this.admitted });
    };
    this.#trackCommit(this.admitting?.then(record) ?? record());
  }

  #trackCommit(stored: Promise<unknown>): void {
    const admitting = this.admitting = stored.then(() => {
      if (this.admitting === admitting) this.admitting = undefined;
    });
  }
}
