/**
 * The CPU time of this process, which other programs on the machine disturb less than they do the wall time.
 *
 * @module
 */

import process from "node:process";

/** The CPU time of all threads so far, in ms. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
