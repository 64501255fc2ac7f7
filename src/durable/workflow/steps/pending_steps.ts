/**
 * The steps of a workflow that have no task yet, and the stored count of those that may have begun. A cancel drops the
 * others, also after a restart.
 *
 * Usually no count is stored, which stands for all steps and costs no write. A wide fan-out stores one, and so does a
 * run that stops working. The count must then be raised before another step begins.
 * @module
 */

import { Queue } from "../../../internal/data/queue.ts";
import type { JournalMessage } from "../journal/requests.ts";

interface Recorder {
  record(message: JournalMessage): Promise<unknown>;
}

/** The queue of a workflow's steps that are in its history, but have no task yet. */
export class PendingSteps {
  readonly names: Queue<string> = new Queue();
  /** See `History.admitted`. */
  admitted: number | undefined;
  /** Pending while a change of that count is being stored. Steps wait for it. */
  admitting: Promise<unknown> | undefined;
  readonly #run: Recorder;
  /** Whether the last change waits for an earlier one. It will then store the latest count. */
  #isChangeQueued = false;
  /** How many steps have left this queue; undefined means all. */
  #released: number | undefined;

  constructor(run: Recorder) {
    this.#run = run;
  }

  /** So many steps have left this queue. A count that is stored stays until one of them is about to begin. */
  release(count: number | undefined): void {
    this.#released = count;
    if (this.admitted === undefined) this.admit(count);
  }

  /** Stores that the steps which have left this queue may have begun. */
  admitReleased(): void {
    this.admit(this.#released);
  }

  /** Stores that at most `count` steps have begun. The message leaves at once, because the run may be about to stop. */
  takeBack(count: number): void {
    if (count >= (this.admitted ?? Infinity)) return;
    this.admitted = count;
    this.#await(Promise.all([this.admitting, this.#run.record({ type: "admit", count })]));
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
    this.#await(this.admitting?.then(record) ?? record());
  }

  #await(stored: Promise<unknown>): void {
    const admitting = this.admitting = stored.then(() => {
      if (this.admitting === admitting) this.admitting = undefined;
    });
  }
}
