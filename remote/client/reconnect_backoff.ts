/**
 * Decides when a client dials a server that it has lost.
 *
 * The attempts follow an exponential backoff. Its delays soon get so long that waiting messages would fail although the
 * server is back. So the delays stay short for as long as messages may wait.
 * @module
 */

import type { Random } from "../../src/actor/spi.ts";
import { ASK_TIMEOUT_MS, RECONNECT_MAX_MS, RECONNECT_MIN_MS } from "../limits.ts";

/** While messages may wait, a delay between two attempts is at most this share of their waiting time. */
const DELAY_SHARE = 0.1;

/** An outage of a client's connection. */
interface Outage {
  /** How long it has lasted. */
  readonly elapsedMs: number;
  /** The sum of its earlier delays, without the time that the attempts have taken. */
  readonly delayedMs: number;
  readonly outageTimeout: number;
}

/**
 * The delay before the next attempt. It doubles by growing with the sum of the earlier ones, so it does not jump after
 * many short delays. Jitter of 50 to 100 % keeps the clients of a restarted server from all reconnecting together.
 */
export function reconnectDelayMs({ elapsedMs, delayedMs, outageTimeout }: Outage, random: Random): number {
  // Connections between nodes have no `outageTimeout`. Their asks wait until they time out.
  const waitingMs = outageTimeout === Infinity ? ASK_TIMEOUT_MS : outageTimeout;
  const shortMs = Math.max(RECONNECT_MIN_MS, waitingMs * DELAY_SHARE);
  const ceilingMs = Math.min(
    RECONNECT_MIN_MS + delayedMs,
    RECONNECT_MAX_MS,
    elapsedMs < waitingMs ? shortMs : Infinity,
  );
  return ceilingMs * (0.5 + random.next() / 2);
}
