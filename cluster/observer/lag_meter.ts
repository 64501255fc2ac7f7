/**
 * Measures event loop lag.
 * @module
 */

import type { Clock, ClockTimer } from "../../src/spi.ts";
import { LAG_TICK_MS } from "./limits.ts";

/** Runs a repeating timer, and records its longest delay. */
export class LagMeter {
  readonly #clock: Clock;
  #timer: ClockTimer | undefined;
  #dueAt = Infinity;
  #worstMs = 0;

  /** Creates a meter that does not run. */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether it was started, and not stopped since. */
  get isRunning(): boolean {
    return this.#timer !== undefined;
  }

  /** Starts measuring. */
  start(): void {
    if (this.#timer === undefined) this.#schedule();
  }

  /** Stops, and forgets what it has measured. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#dueAt = Infinity;
    this.#worstMs = 0;
  }

  /** Returns the longest delay in ms since the last call, including that of a timer that is overdue now. */
  take(): number {
    const worstMs = Math.max(this.#worstMs, this.#clock.now() - this.#dueAt);
    this.#worstMs = 0;
    return worstMs;
  }

  #schedule(): void {
    this.#dueAt = this.#clock.now() + LAG_TICK_MS;
    this.#timer = this.#clock.schedule(LAG_TICK_MS, () => {
      this.#worstMs = Math.max(this.#worstMs, this.#clock.now() - this.#dueAt);
      this.#schedule();
    });
  }
}
