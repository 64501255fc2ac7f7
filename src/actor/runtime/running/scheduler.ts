/**
 * The scheduler runs actors in microtasks, and pauses them all when their shared budget of turns is spent. Without that
 * pause, an endless exchange between two actors would starve timers, sockets and `Deno.serve`.
 * @module
 */

import { type Clock, isFaked } from "../../../base/clock.ts";
import { LONG_TURN_MS, TURNS_PER_LOOK, TURNS_PER_YIELD, YIELD_AFTER_MS } from "../../../base/limits.ts";
import { Queue } from "../../../base/data/queue.ts";
import { queueInRootContext } from "../../../base/platform/root_context.ts";
import { busyMacrotasks } from "../../../base/waiting/virtual_time.ts";
import { Hops } from "./hops.ts";

/** How many microtasks a run polls for more actors before it ends. Polling is cheaper than starting a new run. */
const IDLE_POLLS = 5;

/** How many actors that are launched during a microtask may still run in it. */
const LAUNCHED_MORE = 8;

/** A system is busy if its actors took this many turns from their last budget, and so within a few ms. */
const BUSY_TURNS = 512;

/** After a budget that lasted long, the clock is read before each of this many turns, which takes about 0.6 ms. */
const TIMED_TURNS = 4_096;

/** A macrotask takes about as long as this many turns. */
const MACROTASK_TURNS = 32;

/** A task that the scheduler can resume. */
export interface Resumable {
  /** Continues the task, unless it has already continued. Never throws. */
  resume(): void;
  /** Whether the task is in the queue of paused tasks. `hurry` leaves it there, so it must not be added twice. */
  isPaused?: boolean;
}

/** The run queue and turn budget of one system. */
export class Scheduler {
  /** How many runs have ended. A run ends when all actors are idle or waiting, always before the next macrotask. */
  #runs = 0;
  /**
   * Whether actors take turns in quick succession. The next refill is then requested in advance, so the event loop does
   * not sleep while this is true. Never true in virtual time.
   */
  isBusy = false;
  /** How many turns were status polls or reads of a reply stream, which the observer does not count as work. */
  polls = 0;
  /** Delays results for senders outside actors. Bypassed while busy, when actors may pause at any message anyway. */
  readonly hops: Hops = new Hops();
  readonly #clock: Clock;
  #turnsLeft = TURNS_PER_YIELD;
  /** The value of `#turnsLeft` at which the clock is next read. The gap between reads doubles up to a bound. */
  #checkAt = TURNS_PER_YIELD - 2;
  #gap = 2;
  /** For how many more turns the gap is 1, so that slow handlers among fast ones do not run in a row. */
  #timedTurns = 0;
  #since: number;
  /** The last clock reading, and the run in which it was taken. */
  #time = 0;
  #timeIn = -1;
  readonly #waiting: Queue<Resumable> = new Queue();
  /** The paused actors whose full mailboxes are blocking senders. */
  readonly #urgent: Set<Resumable> = new Set();
  #isForUrgent = false;
  #isRefilling = false;
  readonly #launched: Queue<Resumable> = new Queue();
  /** Whether `#run` is scheduled or in progress. */
  #isRunning = false;
  /** Turns taken from earlier budgets, minus those that the current budget lost unused when its time ran out. */
  #earlier = 0;
  /** The value of `turns` at the last refill. */
  #refilledAt = 0;

  /** Creates a full budget on `clock`. */
  constructor(clock: Clock) {
    this.#clock = clock;
    this.#since = clock.now();
  }

  /** How many turns all actors have taken. A refused {@linkcode spend} does not count. */
  get turns(): number {
    return this.#earlier + TURNS_PER_YIELD - Math.max(1, this.#turnsLeft);
  }

  /** Whether the next {@linkcode spend} finds the budget used up. */
  get isSpent(): boolean {
    return this.#turnsLeft <= 1;
  }

  /** The time, possibly a few turns old. Reading the clock would be a tenth of the cost of an async handler. */
  recentTime(): number {
    const isRecent = this.isBusy || (this.#isRunning && this.#timeIn === this.#runs && this.#clock.tickMs > 0);
    if (isRecent) return this.#time;
    if (this.#isRunning) this.#timeIn = this.#runs;
    return this.#time = this.#clock.now();
  }

  /** Takes one turn from the budget; false when it is used up and the actor must `pause()` first. */
  spend(): boolean {
    if (--this.#turnsLeft === this.#checkAt) this.#checkClock();
    return this.#turnsLeft > 0;
  }

  /** Like {@linkcode spend}, but always reads the clock, for a task whose turns may each be slow. */
  spendTimed(): boolean {
    this.#checkAt = this.#turnsLeft - 1;
    return this.spend();
  }

  /** Resolves after the event loop had its turn, first come, first served; actors that wait share a macrotask. */
  pause(): Promise<void> {
    return new Promise((resolve) => this.pauseFor({ resume: resolve }));
  }

  /** Like {@linkcode pause}, but without a promise, which matters when a million actors start at once. */
  pauseFor(paused: Resumable): void {
    if (paused.isPaused) return;
    paused.isPaused = true;
    this.#waiting.push(paused);
    if (this.#isRefilling) return;
    this.#isRefilling = true;
    queueInRootContext(() => this.#refill());
  }

  /**
   * Resumes a paused actor ahead of the others because senders wait for it; actors resumed before it would only block
   * too. Priority applies in every second round only, or actors with endless work would take all turns.
   */
  hurry(paused: Resumable): void {
    if (this.#isRefilling) this.#urgent.add(paused);
  }

  /**
   * Queues `launched` to be resumed in a microtask that it shares with the other queued actors. The microtask has no
   * async context, so an actor does not inherit the context of the sender that happened to wake it.
   */
  launch(launched: Resumable): void {
    this.#launched.push(launched);
    if (this.#isRunning) return;
    this.#isRunning = true;
    queueInRootContext(this.#run);
  }

  // Created once, because it is needed whenever an actor wakes.
  readonly #run = async (): Promise<void> => {
    const launched = this.#launched;
    for (let polls = 0; polls < IDLE_POLLS || launched.length > 0; polls++) {
      if (launched.length > 0) polls = 0;
      // Also runs a few actors that are queued meanwhile. The rest wait a microtask, so other promises make progress.
      for (let left = launched.length + LAUNCHED_MORE; left > 0 && launched.length > 0; left--) {
        launched.shift()!.resume();
      }
      await undefined;
    }
    this.#isRunning = false;
    this.#runs++;
  };

  /** Fills the budget in the next macrotask, and wakes no more actors than it has turns for: a million may wait. */
  async #refill(): Promise<void> {
    while (this.#waiting.length > 0 || this.isBusy) {
      await this.#clock.yield();
      if (this.#clock.tickMs === 0) busyMacrotasks.count += this.#spentShare;
      this.isBusy = this.turns - this.#refilledAt >= BUSY_TURNS && this.#clock.tickMs > 0;
      this.#fillBudget();
      this.#isForUrgent = !this.#isForUrgent;
      if (this.#isForUrgent && this.#urgent.size > 0) {
        this.#wakeUrgent();
        // Reading a mailbox takes a microtask, in which the others would use up the budget.
        for (let turns = -1; turns !== this.turns; await undefined) turns = this.turns;
      }
      this.#wakeWaiting();
    }
    if (this.#urgent.size > 0) this.#urgent.clear();
    this.#isRefilling = false;
  }

  /** The share of the budget that the last macrotask has spent. One with few turns still counts for its own cost. */
  get #spentShare(): number {
    return Math.max(MACROTASK_TURNS, TURNS_PER_YIELD - Math.max(0, this.#turnsLeft)) / TURNS_PER_YIELD;
  }

  #fillBudget(): void {
    this.#earlier = this.#refilledAt = this.turns;
    this.#turnsLeft = TURNS_PER_YIELD;
    this.#checkAt = TURNS_PER_YIELD - 2;
    this.#gap = 2;
    this.#since = this.#time = this.#clock.now();
  }

  #wakeUrgent(): void {
    for (const next of this.#urgent) {
      if (this.isSpent) return;
      this.#urgent.delete(next);
      next.resume();
    }
  }

  /**
   * Resumes tasks in FIFO order. A task that got no turn keeps its position. One that has used up the budget goes to
   * the back, or an actor with endless work would starve all others.
   */
  #wakeWaiting(): void {
    const waiting = this.#waiting;
    for (let woken = 0; woken < TURNS_PER_YIELD && waiting.length > 0 && this.#turnsLeft > 0; woken++) {
      const next = waiting.first!;
      const { turns } = this;
      next.isPaused = false;
      next.resume();
      if (this.#turnsLeft <= 0 && this.turns === turns && waiting.last === next) waiting.pop();
      else waiting.shift();
    }
  }

  #checkClock(): void {
    if (this.#timedTurns > 0) this.#timedTurns--;
    this.#gap = this.#timedTurns > 0 ? 1 : Math.min(2 * this.#gap, TURNS_PER_LOOK);
    this.#checkAt -= this.#gap;
    const left = Math.max(0, this.#turnsLeft);
    this.#time = this.#clock.now();
    // Fake time moves only when the test runs, so nothing is starved, and the test may check results at once.
    if (this.#time > this.#since && left > 0 && isFaked(this.#clock)) return this.#fillBudget();
    const spentMs = this.#time - this.#since;
    if (spentMs >= YIELD_AFTER_MS) this.#turnsLeft = 0;
    if (spentMs >= LONG_TURN_MS) this.#timedTurns = TIMED_TURNS;
    if (this.#turnsLeft <= 0) this.#earlier -= left;
  }
}
