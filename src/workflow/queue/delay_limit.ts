/**
 * Decides whether a grant has waited too long, as behind a frozen process or a stalled store.
 * @module
 */

import { GRANT_DELAY_MS } from "./limits.ts";

/**
 * The longest delay after which a grant is still used. A process that is always slower than that would never begin a
 * job, so the limit doubles with each round of refusals, and falls again with the delays.
 */
export class DelayLimit {
  #limitMs = GRANT_DELAY_MS;
  #raisedAt = -Infinity;
  /** The limit for the grants that were sent before `#raisedAt`. */
  #earlierLimitMs = GRANT_DELAY_MS;

  /** Whether a grant that was sent at the time `at` may be used `now`. */
  accepts(at: number, now: number): boolean {
    const delayMs = now - at;
    if (at < this.#raisedAt) return delayMs <= this.#earlierLimitMs;
    if (delayMs <= this.#limitMs) {
      this.#limitMs = Math.max(GRANT_DELAY_MS, Math.min(this.#limitMs, 2 * delayMs));
      return true;
    }
    this.#earlierLimitMs = this.#limitMs;
    this.#limitMs *= 2;
    this.#raisedAt = now;
    return false;
  }
}
