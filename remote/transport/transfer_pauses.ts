/**
 * Lets other sockets have their turn during large transfers on Deno. A read or a write that need not wait ends without
 * a poll for I/O, and a busy event loop polls only once in many turns. So all transfers of the thread pause
 * periodically, and the turns until the next poll pass empty. A timer would force a poll too, but it takes longer, a
 * test may have faked it, and `deno test` would report it as a leak.
 * @module
 */

import { systemClock, untilSocketPoll } from "../../src/actor/spi.ts";

/** A smaller read or write is no part of a transfer, and never waits. */
const TRANSFER_BYTES_MIN = 16 * 1024;

/** A pause is due once transfers have moved this many bytes, and have had this much time, which bounds the cost. */
const PAUSE_EVERY_BYTES = 4 * 1024 * 1024;
const PAUSE_EVERY_MS = 16;

/** Slow handlers make a pause long. Transfers then get this multiple of its duration before the next one. */
const TRANSFER_TIME_PER_PAUSE = 4;

let bytesSincePause = 0;
let pauseAt = 0;
let pause: Promise<void> | undefined;

/** Counts a read or a write. Returns the pause, if any, that the connection must await before its next one. */
export function pauseAfter(bytes: number): Promise<void> | undefined {
  if (bytes < TRANSFER_BYTES_MIN) return undefined;
  bytesSincePause += bytes;
  if (bytesSincePause < PAUSE_EVERY_BYTES || systemClock.now() < pauseAt) return undefined;
  return pause ??= pauseTransfers();
}

async function pauseTransfers(): Promise<void> {
  const pausedAt = systemClock.now();
  await untilSocketPoll();
  const resumedAt = systemClock.now();
  pauseAt = resumedAt + Math.max(PAUSE_EVERY_MS, (resumedAt - pausedAt) * TRANSFER_TIME_PER_PAUSE);
  bytesSincePause = 0;
  pause = undefined;
}
