/**
 * Chooses the two figures that a comparison reports.
 *
 * @module
 */

/** The figures of two neighbouring runs, one of each side. */
export type Pair = readonly [first: number, second: number];

/**
 * Returns the pair whose ratio is the median. A drift in the machine's speed affects both runs of a pair alike, whereas
 * the medians of the two sides can come from different moments.
 */
export function medianPair(pairs: readonly Pair[]): Pair {
  return pairs.toSorted((a, b) => ratioOf(a) - ratioOf(b))[pairs.length >> 1]!;
}

/** Divides the second figure by the first. */
export function ratioOf([first, second]: Pair): number {
  return second / first;
}
