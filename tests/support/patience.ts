/**
 * Alternatives to tight wall-clock limits, which a busy machine would exceed.
 * @module
 */

import process from "node:process";

/** The time after which a program or a wait counts as hung. It only ends a test that has failed anyway. */
export const HANG_MS = 300_000;

/** The CPU time that this thread has used, in ms. Unlike the clock, it stands still while other processes run. */
export function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

const POLL_MS = 10;

/** Polls in real time until `read` gives a truthy value, and returns that. Throws after {@linkcode HANG_MS}. */
export async function until<T>(read: () => T | Promise<T>, what = `${read}`): Promise<NonNullable<T>> {
  const deadline = performance.now() + HANG_MS;
  do {
    const value = await read();
    if (value) return value;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  } while (performance.now() < deadline);
  throw new Error(`Still false after ${HANG_MS} ms: ${what}`);
}
