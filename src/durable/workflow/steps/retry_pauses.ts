/**
 * The tasks of one run that wait for their next attempt. When a service is down, that may be every step of a wide
 * fan-out. So a task needs no promise while it waits, and only a limited number of tasks are awake at a time.
 * @module
 */

import type { Clock, ClockTimer } from "../../../clock.ts";
import { Queue } from "../../../internal/data/queue.ts";
import { queueInRootContext } from "../../../internal/platform/root_context.ts";
import { SharedClock } from "../../../internal/waiting/shared_clock.ts";

/** A task, as far as its pauses are concerned. */
export interface Pausing {
  readonly step: string;
  /** The end and the timer of its latest pause. Only `RetryPauses` writes them; the task may cancel the timer. */
  dueAt: number;
  pause: ClockTimer | undefined;
  /** Its pause is over. */
  pauseEnded(): void;
  /** It has its turn, and keeps it until {@linkcode RetryPauses.endTurn}. */
  takeTurn(): void;
}

/** Times the pauses between the attempts of a run's tasks, and then gives the tasks their turns in order. */
export class RetryPauses {
  readonly #clock: Clock;
  readonly #turnsMax: () => number;
  readonly #ready: Queue<Pausing> = new Queue();
  /** The steps whose tasks have their turn. */
  readonly #awake: Set<string> = new Set();

  /** `turnsMax` says how many tasks may be awake now. */
  constructor(clock: Clock, turnsMax: () => number) {
    // Pauses that are due together end together, also on a test's clock, which would fire them one by one.
    this.#clock = new SharedClock(clock);
    this.#turnsMax = turnsMax;
  }

  /** Ends the turn of a task, and begins its pause. */
  add(task: Pausing, ms: number): void {
    this.endTurn(task.step);
    const delayMs = Math.max(0, ms);
    task.dueAt = this.#clock.now() + delayMs;
    task.pause = this.#clock.schedule(delayMs, () => task.pauseEnded());
  }

  /** Gives a task a new turn as soon as there is room. */
  awaitTurn(task: Pausing): void {
    this.endTurn(task.step);
    this.#ready.push(task);
    this.#giveTurns();
  }

  /** Ends the turn of a step's task, if it has one. */
  endTurn(step: string): void {
    if (this.#awake.delete(step)) this.#giveTurns();
  }

  /** Forgets the tasks that wait for a turn. */
  clear(): void {
    this.#ready.clear();
  }

  #giveTurns(): void {
    while (this.#ready.length > 0 && this.#awake.size < this.#turnsMax()) {
      const task = this.#ready.shift()!;
      this.#awake.add(task.step);
      // It must not inherit the async context of the step that has made room for it.
      queueInRootContext(() => task.takeTurn());
    }
  }
}
