/**
 * The one deadline of a stop, which all of its stages share.
 * @module
 */

import type { Clock, ClockTimer } from "../clock.ts";
import { SHUTDOWN_TIMEOUT_MS } from "../limits.ts";
import { warn } from "../log.ts";

/** A callback that is due when a share of the timeout has passed. */
interface Mark {
  readonly share: number;
  readonly callback: () => void;
  timer?: ClockTimer | undefined;
}

/** The timeouts of all calls that have asked for one stop. A share has passed once it has passed for any of them. */
export class StopDeadline {
  readonly #clock: Clock;
  readonly #marks: Set<Mark> = new Set();
  #timeouts: { readonly startsAt: number; readonly ms: number }[] = [];
  #logTimer: ClockTimer | undefined;

  /** No share passes until `limit` is called. */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether `limit` was called, and `end` was not. */
  get isSet(): boolean {
    return this.#timeouts.length > 0;
  }

  /** Adds a timeout that begins after `delayMs`. It can only shorten the deadline. */
  limit(timeoutMs: number, delayMs = 0): this {
    this.#timeouts.push({ startsAt: this.#clock.now() + delayMs, ms: timeoutMs });
    for (const mark of this.#marks) this.#schedule(mark);
    return this;
  }

  /** Milliseconds until a share of the timeout has passed. */
  leftMs(share = 1): number {
    const passesAt = Math.min(...this.#timeouts.map(({ startsAt, ms }) => startsAt + ms * share));
    return Math.max(0, passesAt - this.#clock.now());
  }

  /** Calls back from a timer when a share of the timeout has passed, unless `end` is called before. */
  at(share: number, callback: () => void): void {
    const mark = { share, callback };
    this.#marks.add(mark);
    this.#schedule(mark);
  }

  /** Resolves when a share of the timeout has passed, unless `end` is called before. */
  passed(share = 1): Promise<void> {
    return new Promise((resolve) => this.leftMs(share) === 0 ? resolve() : this.at(share, resolve));
  }

  /** Logs what `call` waits for, if it takes longer than a stop does by default. */
  logIfSlow(call: string, describeWait: () => string): void {
    if (this.leftMs() <= SHUTDOWN_TIMEOUT_MS) return;
    this.#logTimer ??= this.#clock.schedule(SHUTDOWN_TIMEOUT_MS, () => {
      const text = `After ${SHUTDOWN_TIMEOUT_MS / 1_000} s, ${call} still waits for ${describeWait()}`;
      warn("slow-stop", call, text);
    });
  }

  /** Cancels the callbacks, and forgets the timeouts. */
  end(): void {
    for (const { timer } of this.#marks) timer?.cancel();
    this.#marks.clear();
    this.#timeouts = [];
    this.#logTimer?.cancel();
  }

  #schedule(mark: Mark): void {
    const leftMs = this.leftMs(mark.share);
    if (leftMs === Infinity) return;
    mark.timer?.cancel();
    mark.timer = this.#clock.schedule(leftMs, () => {
      this.#marks.delete(mark);
      mark.callback();
    });
  }
}
