/**
 * Decides when a client dials a server that it has lost.
 *
 * The regular attempts follow an exponential backoff. Its delays soon get so long that waiting messages would fail
 * although the server is back. So for as long as messages may wait, the client makes extra attempts within each long
 * delay. Extra attempts emit no event, because programs count the `"disconnected"` events to decide when to give up.
 * @module
 */

import { backoffMs, type Clock, type Random } from "../../src/actor/spi.ts";
import { ASK_TIMEOUT_MS, RECONNECT_MAX_MS, RECONNECT_MIN_MS } from "../limits.ts";

/** While messages may wait, a pause between two attempts is at most this share of their waiting time. */
const PAUSE_SHARE = 0.1;

interface ReconnectOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly outageTimeout: number;
  /** A lower cap for the delays of the backoff. */
  readonly delayMaxMs: number;
}

/** The pause before an attempt. */
interface ReconnectPause {
  readonly pauseMs: number;
  /** The delay until the next regular attempt, if that delay starts with this pause. */
  readonly retryInMs: number | undefined;
}

/** The pauses between the attempts to connect during one outage. */
export class ReconnectBackoff {
  readonly #options: ReconnectOptions;
  readonly #shortPauseMs: number;
  readonly #shortPausesEndAt: number;
  #attempt = 0;
  /** The time of the next regular attempt, while extra attempts precede it. */
  #retryAt = -Infinity;

  constructor(options: ReconnectOptions) {
    const { clock, outageTimeout } = options;
    // Connections between nodes have no `outageTimeout`. Their asks wait until they time out.
    const waitingMs = outageTimeout === Infinity ? ASK_TIMEOUT_MS : outageTimeout;
    this.#options = options;
    this.#shortPauseMs = Math.max(RECONNECT_MIN_MS, waitingMs * PAUSE_SHARE);
    this.#shortPausesEndAt = clock.now() + waitingMs;
  }

  /** Returns the pause before the next attempt. */
  next(): ReconnectPause {
    const now = this.#options.clock.now();
    const retryInMs = now < this.#retryAt ? undefined : this.#nextDelayMs();
    const leftMs = retryInMs ?? this.#retryAt - now;
    const isExtra = this.#shortPauseMs < leftMs && now + this.#shortPauseMs < this.#shortPausesEndAt;
    this.#retryAt = isExtra ? now + leftMs : -Infinity;
    return { pauseMs: isExtra ? this.#shortPauseMs : leftMs, retryInMs };
  }

  #nextDelayMs(): number {
    const { random, delayMaxMs } = this.#options;
    return Math.min(reconnectDelayMs(this.#attempt++, random), delayMaxMs);
  }
}

/**
 * The delay before reconnect attempt `attempt`, counted from 0: capped exponential backoff. Jitter of 50 to 100 % keeps
 * the clients of a restarted server from all reconnecting immediately.
 */
export function reconnectDelayMs(attempt: number, random: Random): number {
  const ceiling = backoffMs(attempt + 1, { minMs: RECONNECT_MIN_MS, maxMs: RECONNECT_MAX_MS });
  return ceiling * (0.5 + random.next() / 2);
}
