/**
 * Decides when an HTTP socket uses short polls, and how long it pauses between them.
 *
 * A request stalls if the browser is out of connections, or if the server is slow. Short polls help in the first case,
 * and add to the load in the second. Only their own duration tells the two apart, so slow polls become rarer,
 * and end after their minute.
 *
 * @module
 */

import { BRIEF_PAUSE_MS, PING_AFTER_MS, PONG_MS, STALL_MS, YIELD_MS } from "./limits.ts";
import type { Platform } from "./platform.ts";

/** A pause takes at most this fraction of the time since the page's last request or event, as more may be waiting. */
const IDLE_SHARE = 0.25;

/** The schedule of one socket's short polls. */
export class ShortPolls {
  readonly #platform: Platform;
  #activeUntil = -Infinity;
  /** A fast poll does not lower this, or all pages would return together to a server that has barely recovered. */
  #longestPauseMs: number = BRIEF_PAUSE_MS;
  /** How many polls in a row have stalled. */
  #stalledPolls = 0;
  #usedAt = -Infinity;
  #expectsAnswer = false;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** Whether the next read is a short poll. */
  get isActive(): boolean {
    return this.#platform.now() < this.#activeUntil;
  }

  /** Whether a poll has lengthened the pause. */
  get isBackingOff(): boolean {
    return this.#longestPauseMs > BRIEF_PAUSE_MS;
  }

  /** Whether two polls in a row have stalled, or two have lengthened the pause. One may have met a short outage. */
  get isServerSlow(): boolean {
    return this.#stalledPolls >= 2 || this.#longestPauseMs > 2 * BRIEF_PAUSE_MS;
  }

  /** Starts or prolongs the polling after a stalled request. With a slow server, the polling is left to end. */
  stalled(): void {
    if (!this.isActive) {
      this.#longestPauseMs = BRIEF_PAUSE_MS;
      this.#stalledPolls = 0;
    }
    if (!this.isServerSlow) this.#activeUntil = this.#platform.now() + YIELD_MS;
  }

  /** Records that the page has sent a frame whose answer it may wait for. */
  asked(): void {
    this.#usedAt = this.#platform.now();
    this.#expectsAnswer = true;
  }

  /**
   * Records an incoming frame. A page that gets events is not idle, and its link may be slow instead of its server.
   * An answer does not count, or pages that reconnect to an overloaded server would poll it more often.
   */
  received(): void {
    if (!this.#expectsAnswer) this.#usedAt = this.#platform.now();
    this.#expectsAnswer = false;
  }

  /**
   * Records a finished poll, and returns the pause before the next one, with jitter. The pause grows only if the poll
   * took longer than a ping may, because mobile links often need a second or two.
   */
  pauseAfter(pollMs: number): number {
    this.#stalledPolls = pollMs > STALL_MS ? this.#stalledPolls + 1 : 0;
    if (pollMs > PONG_MS) this.#longestPauseMs = Math.min(2 * this.#longestPauseMs, PING_AFTER_MS);
    const longestMs = Math.min(this.#longestPauseMs, IDLE_SHARE * (this.#platform.now() - this.#usedAt));
    return Math.max(BRIEF_PAUSE_MS, longestMs * (1 - this.#platform.random() / 2));
  }
}
