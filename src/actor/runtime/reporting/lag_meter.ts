/**
 * Measures event loop lag.
 * @module
 */

import type { Clock, ClockTimer } from "../../../base/clock.ts";
import { LAG_TICK_MS } from "../../../base/limits.ts";

/** Options of a {@linkcode LagMeter}. */
export interface LagMeterOptions {
  readonly tickMs?: number | undefined;
  /** Gets the delay of each tick. */
  readonly ticked?: (lagMs: number) => void;
}

/** Runs a repeating timer, and records its longest delay. */
export class LagMeter {
  readonly #clock: Clock;
  readonly #options: LagMeterOptions;
  #timer: ClockTimer | undefined;
  #dueAt = Infinity;
  #worstMs = 0;

  /** Creates a meter that does not run. */
  constructor(clock: Clock, options: LagMeterOptions = {}) {
    this.#clock = clock;
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#timer !== undefined;
  }

  /** How late the next tick is already. */
  get overdueMs(): number {
    return Math.max(0, this.#clock.now() - this.#dueAt);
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
    const worstMs = Math.max(this.#worstMs, this.overdueMs);
    this.#worstMs = 0;
    return worstMs;
  }

  #schedule(): void {
    const { tickMs = LAG_TICK_MS, ticked } = this.#options;
    this.#dueAt = this.#clock.now() + tickMs;
    this.#timer = this.#clock.schedule(tickMs, () => {
      const lagMs = this.overdueMs;
      this.#worstMs = Math.max(this.#worstMs, lagMs);
      this.#schedule();
      ticked?.(lagMs);
    });
  }
}
