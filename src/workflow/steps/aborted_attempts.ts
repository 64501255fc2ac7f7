/**
 * Delays a step's undo or successor until its aborted attempts have stopped, for at most one more `timeout`.
 *
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { STEP_TIMEOUT_MS } from "../limits.ts";

interface Reporter {
  report(error: Error): void;
}

/** The aborted attempts of a task whose code is still running. */
export class AbortedAttempts {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #task: Reporter;
  /** One timer for each aborted attempt, which limits the wait for it. */
  readonly #timers: Set<ClockTimer> = new Set();
  #onAllStopped: (() => void) | undefined;

  /** `timeoutMs` is the step's timeout. */
  constructor(clock: Clock, timeoutMs: number, task: Reporter) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs === Infinity ? STEP_TIMEOUT_MS : timeoutMs;
    this.#task = task;
  }

  get hasRunning(): boolean {
    return this.#timers.size > 0;
  }

  /** Tracks an aborted attempt. `ended` resolves when its code has stopped. */
  add(ended: PromiseLike<unknown>): void {
    const release = (): void => {
      timer.cancel();
      if (this.#timers.delete(timer) && !this.hasRunning) this.#onAllStopped?.();
    };
    const expire = (): void => {
      const text = `An attempt is still running ${this.#timeoutMs} ms after it was aborted, and the workflow ` +
        "continues without it: make the step stop when its signal aborts";
      if (this.#onAllStopped !== undefined) this.#task.report(new Error(text));
      release();
    };
    const timer: ClockTimer = this.#clock.schedule(this.#timeoutMs, expire);
    this.#timers.add(timer);
    ended.then(release);
  }

  /** Calls `finish` once every aborted attempt has stopped or exceeded its time limit. */
  whenStopped(finish: () => void): void {
    this.#onAllStopped = finish;
  }

  stop(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }
}
