/**
 * Times the handshake of a server that may be busy.
 * @module
 */

import type { Clock, ClockTimer } from "../../src/actor/spi.ts";

/** A handshake with a key, or with TLS, needs up to about ten turns of the event loop. */
const STEPS = 16;

/**
 * Calls `expire` after `timeoutMs`, but not before the event loop has had the turns that a handshake needs. So a client
 * is not blamed for the time in which this process has computed, and one that stalls is still dropped after that many
 * turns.
 */
export function scheduleHandshakeTimeout(clock: Clock, timeoutMs: number, expire: () => void): ClockTimer {
  const stepMs = Math.ceil(timeoutMs / STEPS);
  let timer: ClockTimer;
  // Each step begins when the one before has fired, however late that was.
  const wait = (leftMs: number): void => {
    timer = leftMs > stepMs ? clock.schedule(stepMs, () => wait(leftMs - stepMs)) : clock.schedule(leftMs, expire);
  };
  wait(timeoutMs);
  return { cancel: () => timer.cancel() };
}
