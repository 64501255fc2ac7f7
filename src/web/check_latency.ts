/**
 * Tells a queued call of `authenticate` or `allow` from one that hangs.
 *
 * After a deployment, all pages log in together, and their checks may queue for a database connection. A check that
 * times out keeps its place in that queue, and its retry takes another, so the queue would never drain.
 *
 * @module
 */

import { type Clock, warn } from "../actor/spi.ts";
import { HELLO_MS } from "./limits.ts";

/** The longest check that can be the first sign of a queue. A page that waits this long still has time for its call. */
const FIRST_QUEUED_MS_MAX = 12_000;

/** Tracks how long the recent calls of one gateway's `authenticate` and `allow` have taken. */
export class CheckLatency {
  readonly #clock: Clock;
  /** The duration of the slowest recent check. A check counts as recent for as long as it took. */
  #slowestMs = 0;
  #recentUntil = 0;
  #hasWarned = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records that a check has just returned. */
  record(startedAt: number): void {
    const now = this.#clock.now();
    const durationMs = now - startedAt;
    // A queue grows gradually. A sudden long wait is an outage, from which pages should move to another gateway.
    if (durationMs > FIRST_QUEUED_MS_MAX && !this.isQueued(durationMs)) return;
    if (now + durationMs <= this.#recentUntil) return;
    this.#slowestMs = durationMs;
    this.#recentUntil = now + durationMs;
  }

  /** Whether a pending check is probably in a queue that moves, because a recent one took over half as long. */
  isQueued(waitedMs: number): boolean {
    return this.#clock.now() < this.#recentUntil && waitedMs < 2 * this.#slowestMs;
  }

  /** Logs that a login is waiting beyond its timeout, once for each gateway. */
  warnOfQueuedLogin(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const message = `Logins take more than ${HELLO_MS} ms, and seem to be queued, so their pages keep waiting. ` +
      "Make authenticate() and allow() faster, for example with a cache or more database connections. " +
      "If other gateways are idle, let authenticate() throw after 5 s, so that pages move there";
    warn("logins-queued", "gateway", message);
  }
}
