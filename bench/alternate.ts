/**
 * Compares two sides in alternating runs.
 * @module
 */

const RUNS = 5;

/** Prints the medians of two sides, and that of their ratios. The first run only warms up. */
export async function alternate(name: string, unit: string, sides: readonly (() => Promise<number>)[]): Promise<void> {
  const runs: [number, number][] = [];
  for (let run = 0; run <= RUNS; run++) runs.push([await sides[0]!(), await sides[1]!()]);
  const median = (figure: (run: [number, number]) => number) =>
    +runs.slice(1).map(figure).sort((a, b) => a - b)[RUNS >> 1]!.toPrecision(3);
  console.log(`${name}: ${median(([a]) => a)} and ${median(([, b]) => b)} ${unit}, ratio ${median(([a, b]) => b / a)}`);
}
