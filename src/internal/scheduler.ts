/**
 * Scheduler: actors run in microtasks, and without a pause an endless conversation between two of them would starve
 * timers, sockets and `Deno.serve`.
 * @module
 */

import type { Clock } from "../clock.ts";
import { TURNS_PER_LOOK, TURNS_PER_YIELD, YIELD_AFTER_MS } from "../limits.ts";
import { Queue } from "./queue.ts";
import { queueInRootContext } from "./root_context.ts";

/** How often it is looked for actors to resume, a microtask apart, before that ends: to begin anew takes longer. */
const LOOKS = 5;

/** How many actors that were just launched run in the same microtask. */
const LAUNCHED_MORE = 8;

/** What can be told to go on. */
export interface Resumable {
  /** Goes on; does nothing where it has gone on already. Never throws. */
  resume(): void;
}

/** The turns that all actors of a system may take before the event loop gets its turn. */
export class Scheduler {
  /**
   * How often all actors have had nothing to do for a while: before the event loop has its turn they have, or pause.
   */
  runs = 0;
  readonly #clock: Clock;
  #turnsLeft = TURNS_PER_YIELD;
  /** How many turns are left at the next look at the clock. The gap between looks doubles up to a bound. */
  #lookAt = TURNS_PER_YIELD - 2;
  #gap = 2;
  #since: number;
  /** What the clock showed last, and in which run. */
  #time = 0;
  #timeIn = -1;
  #waiting: Resumable[] = [];
  /** Those of them that others wait for. */
  #urgent: Resumable[] = [];
  #isForUrgent = false;
  #isRefilling = false;
  readonly #launched: Queue<Resumable> = new Queue();
  /** Whether somebody looks for what is launched. */
  #isRunning = false;
  /** The turns taken from earlier budgets. Those that the clock takes away unused from this one are subtracted. */
  #earlier = 0;

  /** Creates a full budget on `clock`. */
  constructor(clock: Clock) {
    this.#clock = clock;
    this.#since = clock.now();
  }

  /** How many turns all actors have taken. The one that finds the budget used up is none. */
  get turns(): number {
    return this.#earlier + TURNS_PER_YIELD - Math.max(1, this.#turnsLeft);
  }

  /** Whether the next {@linkcode spend} finds the budget used up. */
  get isSpent(): boolean {
    return this.#turnsLeft <= 1;
  }

  /** The time, or what it was a few turns ago: to read the clock would be a tenth of what an async handler costs. */
  recentTime(): number {
    const isRecent = this.#isRunning && this.#timeIn === this.runs && this.#clock.tickMs > 0;
    if (isRecent) return this.#time;
    if (this.#isRunning) this.#timeIn = this.runs;
    return this.#time = this.#clock.now();
  }

  /** Takes one turn from the budget; false when it is used up and the actor must `pause()` first. */
  spend(): boolean {
    if (--this.#turnsLeft === this.#lookAt) this.#look();
    return this.#turnsLeft > 0;
  }

  /** Resolves after the event loop had its turn, first come, first served; actors that wait share a macrotask. */
  pause(): Promise<void> {
    return new Promise((resolve) => this.pauseFor({ resume: resolve }));
  }

  /** Resumes `paused` when {@linkcode pause} would resolve: a million that start at once need no promise each. */
  pauseFor(paused: Resumable): void {
    this.#waiting.push(paused);
    if (this.#isRefilling) return;
    this.#isRefilling = true;
    queueInRootContext(() => this.#refill());
  }

  /**
   * Resumes one of those who pause before the others, because senders wait for it: those who go on before it would only
   * wait, too. That is so in every second round, or actors with endless work would take all turns.
   */
  hurry(paused: Resumable): void {
    if (this.#isRefilling) this.#urgent.push(paused);
  }

  /**
   * Resumes `launched` in a microtask, which all share that are launched before it. It is a part of no async context,
   * and neither is what an actor awaits from there on: whoever wakes it may be anybody.
   */
  launch(launched: Resumable): void {
    this.#launched.push(launched);
    if (this.#isRunning) return;
    this.#isRunning = true;
    queueInRootContext(this.#run);
  }

  // Made once, because it is needed whenever an actor wakes.
  readonly #run = async (): Promise<void> => {
    const launched = this.#launched;
    for (let looks = 0; looks < LOOKS || launched.length > 0; looks++) {
      if (launched.length > 0) looks = 0;
      // With some of those that they launch in turn. The others have to wait for the promises of the program.
      for (let left = launched.length + LAUNCHED_MORE; left > 0 && launched.length > 0; left--) {
        launched.shift()!.resume();
      }
      await undefined;
    }
    this.#isRunning = false;
    this.runs++;
  };

  /** Fills the budget in the next macrotask, and wakes no more actors than it has turns for: a million may wait. */
  async #refill(): Promise<void> {
    while (this.#waiting.length > 0) {
      await this.#clock.yield();
      this.#earlier = this.turns;
      this.#turnsLeft = TURNS_PER_YIELD;
      this.#lookAt = TURNS_PER_YIELD - 2;
      this.#gap = 2;
      this.#since = this.#clock.now();
      this.#isForUrgent = !this.#isForUrgent;
      if (this.#isForUrgent) this.#wake(this.#urgent);
      this.#wake(this.#waiting);
    }
    this.#urgent = [];
    this.#isRefilling = false;
  }

  /** Resumes those who have waited longest. Who finds no turn left keeps the place in the line. */
  #wake(waiting: Resumable[]): void {
    let woken = 0;
    while (woken < Math.min(TURNS_PER_YIELD, waiting.length) && this.#turnsLeft > 0) {
      const next = waiting[woken]!;
      next.resume();
      if (this.#turnsLeft <= 0 && waiting.at(-1) === next) waiting.pop();
      else woken++;
    }
    waiting.splice(0, woken);
  }

  #look(): void {
    this.#gap = Math.min(2 * this.#gap, TURNS_PER_LOOK);
    this.#lookAt -= this.#gap;
    const left = Math.max(0, this.#turnsLeft);
    this.#time = this.#clock.now();
    if (this.#time - this.#since >= YIELD_AFTER_MS) this.#turnsLeft = 0;
    if (this.#turnsLeft <= 0) this.#earlier -= left;
  }
}
