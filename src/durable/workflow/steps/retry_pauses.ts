/**
 * The tasks of one run that wait for their next attempt. When a service is down, that may be every step of a wide
 * fan-out. So a task needs no timer and no promise while it waits, and only a limited number of tasks are awake at a
 * time.
 * @module
 */

import type { Clock, ClockTimer } from "../../../clock.ts";
import { type Due, Heap, isDueBefore } from "../../../internal/data/heap.ts";
import { Queue } from "../../../internal/data/queue.ts";
import { queueInRootContext } from "../../../internal/platform/root_context.ts";

/** A task, as far as its pauses are concerned. */
export interface Pausing extends Due {
  readonly step: string;
  /** Only `RetryPauses` writes these two. `order` is 0 unless the task is in a pause. */
  dueAt: number;
  order: number;
  /** Once this is true, its pause must be cancelled. */
  readonly isOver: boolean;
  /** Its pause is over. */
  pauseEnded(): void;
  /** It has its turn, and keeps it until {@linkcode RetryPauses.endTurn}. */
  takeTurn(): void;
}

/** Times the pauses of tasks, and then gives them their turns in order. */
export class RetryPauses {
  readonly #clock: Clock;
  readonly #turnsMax: () => number;
  /** A task whose pause was cancelled stays here until it is due. */
  readonly #heap: Heap<Pausing> = new Heap<Pausing>(isDueBefore);
  #cancelled = 0;
  readonly #ready: Queue<Pausing> = new Queue();
  /** The steps whose tasks have their turn. */
  readonly #awake: Set<string> = new Set();
  #order = 0;
  #alarm: ClockTimer | undefined;
  #alarmAt = Infinity;

  /** `turnsMax` says how many tasks may be awake now. */
  constructor(clock: Clock, turnsMax: () => number) {
    this.#clock = clock;
    this.#turnsMax = turnsMax;
  }

  /** Ends the turn of a task, and begins its pause. */
  add(task: Pausing, ms: number): void {
    this.endTurn(task.step);
    task.dueAt = this.#clock.now() + Math.max(0, ms);
    task.order = ++this.#order;
    this.#heap.push(task);
    if (task.dueAt < this.#alarmAt) this.#arm(task.dueAt);
  }

  /** Cancels the pause of a task that is over, unless the pause has ended. */
  cancel(task: Pausing): void {
    if (task.order !== 0 && ++this.#cancelled === this.#heap.size) this.#dropPauses();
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

  /** Forgets all tasks. */
  clear(): void {
    this.#dropPauses();
    this.#ready.clear();
  }

  #dropPauses(): void {
    for (const task of this.#heap.clear()) task.order = 0;
    this.#cancelled = 0;
    this.#alarm?.cancel();
    this.#alarmAt = Infinity;
  }

  #giveTurns(): void {
    while (this.#ready.length > 0 && this.#awake.size < this.#turnsMax()) {
      const task = this.#ready.shift()!;
      this.#awake.add(task.step);
      // It must not inherit the async context of the step that has made room for it.
      queueInRootContext(() => task.takeTurn());
    }
  }

  #arm(dueAt: number): void {
    this.#alarm?.cancel();
    this.#alarmAt = dueAt;
    this.#alarm = this.#clock.schedule(Math.max(0, dueAt - this.#clock.now()), () => this.#ring());
  }

  #ring(): void {
    // A timer may fire slightly early according to `now()`.
    const now = Math.max(this.#clock.now(), this.#alarmAt);
    const ended: Pausing[] = [];
    while ((this.#heap.peek()?.dueAt ?? Infinity) <= now) {
      const task = this.#heap.pop()!;
      task.order = 0;
      if (task.isOver) this.#cancelled--;
      else ended.push(task);
    }
    if (this.#cancelled === this.#heap.size) this.#dropPauses();
    else this.#arm(this.#heap.peek()!.dueAt);
    for (const task of ended) task.pauseEnded();
  }
}
