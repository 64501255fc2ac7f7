/**
 * The median that all benchmarks use.
 *
 * @module
 */

/** Returns the middle value. Of two, it takes the lower, in favour of a peer that stops after two rounds. */
export function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1]!;
}
