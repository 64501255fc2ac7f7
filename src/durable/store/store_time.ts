/**
 * The time of a store that has no server to ask.
 * @module
 */

import { type Clock, unixMs } from "../../clock.ts";

/**
 * Returns a function that tells the time in ms since 1970. It follows the wall clock when that jumps ahead, as after a
 * suspend, during which `clock` stands still. When the wall clock is set back, it keeps running from where it was. A
 * virtual clock is used as it is.
 */
export function storeTime(clock: Clock): () => number {
  if (clock.tickMs === 0) return () => clock.now();
  let ahead = -Infinity;
  return () => {
    // In this order, a pause between the two reads cannot put the result ahead of the wall clock.
    const wall = unixMs();
    const now = clock.now();
    ahead = Math.max(ahead, wall - now);
    return ahead + now;
  };
}
