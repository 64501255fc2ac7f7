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
