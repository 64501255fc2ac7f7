/**
 * Keeps an aborted attempt from running beside the undo or whatever follows its step, for one more `timeout`.
 * @module
 */

import type { Clock, ClockTimer } from "../../../clock.ts";
import { STEP_TIMEOUT_MS } from "../limits.ts";

interface Reporter {
  report(error: Error): void;
}

/** The aborted attempts of a task whose code is still running. */
export class AbortedAttempts {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #task: Reporter;
  /** Their time limits. */
  readonly #timers: Set<ClockTimer> = new Set();
  #finish: (() => void) | undefined;

  /** `timeoutMs` is that of the step. */
  constructor(clock: Clock, timeoutMs: number, task: Reporter) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs === Infinity ? STEP_TIMEOUT_MS : timeoutMs;
    this.#task = task;
  }

  /** Whether there are any. */
  get exist(): boolean {
    return this.#timers.size > 0;
  }

  /** Adds an attempt, by the promise that resolves when its code has ended. */
  add(ended: PromiseLike<unknown>): void {
    const release = (): void => {
      timer.cancel();
      if (this.#timers.delete(timer) && !this.exist) this.#finish?.();
    };
    const expire = (): void => {
      const text = `An attempt is still running ${this.#timeoutMs} ms after it was aborted, and the workflow ` +
        "continues without it: make the step stop when its signal aborts";
      if (this.#finish !== undefined) this.#task.report(new Error(text));
      release();
    };
    const timer: ClockTimer = this.#clock.schedule(this.#timeoutMs, expire);
    this.#timers.add(timer);
    ended.then(release);
  }

  /** Calls `finish` when the last of them has ended, or its time is up. */
  holdUp(finish: () => void): void {
    this.#finish = finish;
  }

  /** Stops waiting for them. */
  stop(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }
}
