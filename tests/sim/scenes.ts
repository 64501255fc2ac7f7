/**
 * What several simulations share.
 *
 * @module
 */

import { healed, settled, upTo } from "../soak/experiments.ts";
import { sampleOf } from "../support/long.ts";

export { healed, settled };

/** The seeds from 1 to `count`, or in the gate the first of them. Not for medians, which need all. */
export function seeds(count: number): number[] {
  return upTo(sampleOf(count));
}

/** The hosts of these numbers. */
export function hosts(first: number, last: number): string[] {
  return upTo(last - first + 1).map((i) => `node-${first + i - 1}`);
}
