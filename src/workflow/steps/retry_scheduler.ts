/**
 * Schedules the retries of one run. When a service is down, every step of a wide fan-out may be in backoff. To save
 * memory, a waiting task holds no promise, and only a limited number of tasks have a _turn_ to retry at a time.
 *
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { Queue } from "../../base/data/queue.ts";
import { queueInRootContext } from "../../base/platform/root_context.ts";
import { SharedClock } from "../../base/waiting/shared_clock.ts";

/** The part of a task that {@linkcode RetryScheduler} uses. */
export interface RetryingTask {
  readonly step: string;
  /** The end time and timer of the latest backoff. Only `RetryScheduler` sets them; the task may cancel the timer. */
  dueAt: number;
  backoffTimer: ClockTimer | undefined;
  /** Called when the backoff has elapsed. */
  backoffEnded(): void;
  /** Called when the task may retry. It counts towards the retry limit until {@linkcode RetryScheduler.endTurn}. */
  takeTurn(): void;
}

/** Runs the backoff timers of a run's tasks, and lets a limited number of tasks retry at a time, in FIFO order. */
export class RetryScheduler {
  readonly #clock: Clock;
  readonly #turnsMax: () => number;
  readonly #ready: Queue<RetryingTask> = new Queue();
  /** The names of the steps that count towards the limit of concurrent retries. */
  readonly #retrying: Set<string> = new Set();

  /** `turnsMax` returns the current limit of concurrent retries. */
  constructor(clock: Clock, turnsMax: () => number) {
    // Timers that are due together must fire together. A test clock would fire them one by one.
    this.#clock = new SharedClock(clock);
    this.#turnsMax = turnsMax;
  }

  /** Starts a task's backoff, during which it does not count towards the limit of concurrent retries. */
  add(task: RetryingTask, ms: number): void {
    this.endTurn(task.step);
    const delayMs = Math.max(0, ms);
    task.dueAt = this.#clock.now() + delayMs;
    task.backoffTimer = this.#clock.schedule(delayMs, () => task.backoffEnded());
  }

  /** Queues a task until the limit of concurrent retries allows it to continue. */
  awaitTurn(task: RetryingTask): void {
    this.endTurn(task.step);
    this.#ready.push(task);
    this.#giveTurns();
  }

  /** Stops counting a step towards the limit of concurrent retries, so that the next one can start. */
  endTurn(step: string): void {
    if (this.#retrying.delete(step)) this.#giveTurns();
  }

  /** Discards the queued tasks. */
  clear(): void {
    this.#ready.clear();
  }

  #giveTurns(): void {
    while (this.#ready.length > 0 && this.#retrying.size < this.#turnsMax()) {
      const task = this.#ready.shift()!;
      this.#retrying.add(task.step);
      // The task must not inherit the async context of the step that freed the capacity.
      queueInRootContext(() => task.takeTurn());
    }
  }
}
