/**
 * Compares two sides in alternating runs.
 * @module
 */

import { medianPair, type Pair, ratioOf } from "./median_pair.ts";

const RUNS = 5;

/** Prints the median pair of runs, and its ratio. The first pair only warms up. */
export async function alternate(name: string, unit: string, sides: readonly (() => Promise<number>)[]): Promise<void> {
  const runs: Pair[] = [];
  for (let run = 0; run <= RUNS; run++) runs.push([await sides[0]!(), await sides[1]!()]);
  const pair = medianPair(runs.slice(1));
  const show = (figure: number): number => Number(figure.toPrecision(3));
  console.log(`${name}: ${show(pair[0])} and ${show(pair[1])} ${unit}, ratio ${show(ratioOf(pair))}`);
}
