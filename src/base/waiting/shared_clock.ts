/**
 * A clock that multiplexes its timers onto one timer of another clock.
 * @module
 */

import { type Clock, type ClockTimer, currentTimers } from "../clock.ts";
import { runOutside } from "../platform/async_context.ts";
import { type Due, Heap, isDueBefore } from "../data/heap.ts";

/** Cancelled timers are pruned when they are more than half of the heap, and at least this many. */
const PRUNE_MIN = 64;

/** One timer in the heap of a shared clock. */
class SharedTimer implements ClockTimer, Due {
  readonly dueAt: number;
  readonly order: number;
  /** Undefined once the timer has fired or was cancelled. */
  callback: (() => void) | undefined;
  /** False once the timer is due and has been taken from the heap. */
  isQueued = true;
  readonly #clock: SharedClock;

  constructor(clock: SharedClock, dueAt: number, order: number, callback: () => void) {
    this.#clock = clock;
    this.dueAt = dueAt;
    this.order = order;
    this.callback = callback;
  }

  cancel(): void {
    if (this.callback === undefined) return;
    this.callback = undefined;
    if (this.isQueued) this.#clock.cancelled();
  }
}

/**
 * Holds the timers of many actors in a heap and asks the other clock only for the first. A timer of Deno takes 5 us to
 * set and keeps 700 bytes; one here takes about 0.3 us and 100 bytes. Timers fire in the order in which they are due.
 */
export class SharedClock implements Clock {
  readonly #clock: Clock;
  readonly #timers: Heap<SharedTimer> = new Heap<SharedTimer>(isDueBefore);
  #order = 0;
  #cancelled = 0;
  #alarm: ClockTimer | undefined;
  #alarmAt = Infinity;
  /** The timer implementation that set `#alarm`, to detect when a test installs or removes fake timers. */
  #setWith: unknown;

  /** Creates a clock on top of `clock`. */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** See {@linkcode Clock}. */
  get tickMs(): number {
    return this.#clock.tickMs;
  }

  /** The time of the underlying clock. */
  now(): number {
    return this.#clock.now();
  }

  /** See {@linkcode Clock}. */
  yield(): Promise<void> {
    return this.#clock.yield();
  }

  /** Sets a timer. */
  schedule(delayMs: number, callback: () => void): ClockTimer {
    const now = this.now();
    const timer = new SharedTimer(this, now + delayMs, this.#order++, callback);
    this.#timers.push(timer);
    if (timer.dueAt < this.#alarmAt) this.#arm(timer.dueAt, now);
    else if (this.#setWith !== currentTimers()) this.#arm(this.#alarmAt, now);
    return timer;
  }

  /** Counts a cancelled timer. Prunes the heap if there are many, and clears the underlying timer if none is left. */
  cancelled(): void {
    this.#cancelled++;
    const { size } = this.#timers;
    if (this.#cancelled === size) this.#disarm();
    else if (this.#cancelled < PRUNE_MIN || this.#cancelled <= size / 2) return;
    this.#timers.retain(({ callback }) => callback !== undefined);
    this.#cancelled = 0;
  }

  #arm(dueAt: number, now: number): void {
    this.#alarm?.cancel();
    this.#alarmAt = dueAt;
    this.#setWith = currentTimers();
    // The alarm serves all timers, so it leaves the async context of the one that has set it.
    this.#alarm = this.#clock.schedule(Math.max(0, dueAt - now), () => runOutside(() => this.#ring()));
  }

  #disarm(): void {
    this.#alarm?.cancel();
    this.#alarm = undefined;
    this.#alarmAt = Infinity;
  }

  #ring(): void {
    // Treat the alarm time as reached, even if the timer fired slightly early according to `now()`.
    const now = Math.max(this.now(), this.#alarmAt);
    this.#disarm();
    const due: SharedTimer[] = [];
    for (let next = this.#timers.peek(); next !== undefined && next.dueAt <= now; next = this.#timers.peek()) {
      this.#timers.pop();
      next.isQueued = false;
      if (next.callback === undefined) this.#cancelled--;
      else due.push(next);
    }
    // An alarm for cancelled timers alone would keep the process running.
    if (this.#cancelled < this.#timers.size) this.#arm(this.#timers.peek()!.dueAt, this.now());
    // Collected first, so that timers set by these callbacks wait for the next alarm. One may also cancel another.
    for (const timer of due) {
      const { callback } = timer;
      timer.callback = undefined;
      callback?.();
    }
  }
}
