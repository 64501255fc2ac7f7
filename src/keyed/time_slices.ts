/**
 * Cooperative time slicing for user code that runs outside the actor scheduler, because the library calls it after a
 * wait. One permit or one reply from the store can start hundreds of such tasks in the same macrotask.
 * @module
 */

import { type Clock, type ClockTimer, isFaked } from "../base/clock.ts";
import { Queue } from "../base/data/queue.ts";

/** The length of a time slice, after which no new task starts. It is long enough that trivial tasks rarely yield. */
const SLICE_MS = 20;

/**
 * The pause after a slice, as a fraction of its length. A single yield would not be enough, because a commit or a
 * cluster join needs many event loop iterations.
 */
const SLICE_PAUSE = { share: 0.1, maxMs: 50 } as const;

/**
 * Makes tasks, such as steps, yield to the event loop once they have used up a time slice. Tasks of one kind stay in
 * order, and kinds are served round-robin, so that a CPU-bound kind does not starve the others.
 */
export class TimeSlices {
  #clock: Clock | undefined;
  /** The start of the current slice: when the first task of this event loop iteration started. */
  #sliceStartedAt: number | undefined;
  /** The waiting tasks, by kind. The first kind in the map gets the next slice. */
  readonly #waiting: Map<string, Queue<() => void>> = new Map();
  #pauseTimer: ClockTimer | undefined;

  /** Without a clock, time slicing is disabled, which suits virtual time. */
  constructor(clock: Clock | undefined) {
    this.#clock = clock;
  }

  /** Whether any task is waiting for a time slice. */
  get isBehind(): boolean {
    return this.#waiting.size > 0;
  }

  /** Returns undefined if a task may start now. Otherwise the task must start as soon as the promise resolves. */
  wait(kind: string): Promise<void> | undefined {
    if (!this.isBehind && !this.#pauseIfSliceUsed()) return undefined;
    const queue = this.#waiting.get(kind) ?? new Queue();
    this.#waiting.set(kind, queue);
    return new Promise((begin) => queue.push(begin));
  }

  /** Releases all waiting tasks, and cancels the timer. */
  close(): void {
    this.#clock = undefined;
    this.#pauseTimer?.cancel();
    this.#releaseWaitingTasks();
  }

  /** Starts a pause if the current time slice is used up, and returns whether it did. */
  #pauseIfSliceUsed(): boolean {
    const clock = this.#clock;
    if (clock === undefined || isFaked(clock)) return false;
    const now = clock.now();
    if (this.#sliceStartedAt === undefined) {
      this.#sliceStartedAt = now;
      clock.yield().then(() => this.#sliceStartedAt = undefined);
    }
    const usedMs = now - this.#sliceStartedAt;
    if (usedMs < SLICE_MS) return false;
    this.#pauseTimer = clock.schedule(Math.min(usedMs * SLICE_PAUSE.share, SLICE_PAUSE.maxMs), () => {
      // The runtime may time the pause from the start of the slice, so yield once more to let socket I/O run.
      clock.yield().then(() => this.#releaseWaitingTasks());
    });
    return true;
  }

  async #releaseWaitingTasks(): Promise<void> {
    for (const [kind, queue] of this.#waiting) {
      if (this.#pauseIfSliceUsed()) return;
      let isPaused = false;
      while (queue.length > 0 && !isPaused) {
        // The `await` lets the released task run before this loop continues.
        await queue.shift()!();
        isPaused = queue.length > 0 && this.#pauseIfSliceUsed();
      }
      this.#waiting.delete(kind);
      if (isPaused) return void this.#waiting.set(kind, queue);
    }
  }
}
