/**
 * Whether two sides differ, judged from the ratios of their times in several rounds. Each round has new processes, so
 * the scatter of the ratios includes the luck of the compiler as well as the load of the machine.
 *
 * @module
 */

/** Fewer rounds say too little about the noise. */
export const ROUNDS_MIN = 3;
/** A difference below this factor is not reported, however certain it is. */
const DIFFERENT_MIN = Math.log(1.05);
/** Two sides count as the same if their difference and two standard errors stay below this factor. */
const SAME_MAX = Math.log(1.1);
/** The quantile of the normal distribution that chance exceeds, in either direction, once in 2,000 times. */
const Z = 3.5;

/** What the rounds so far say about a benchmark. */
export interface Verdict {
  /** The geometric mean of the ratios. */
  readonly ratio: number;
  /** The standard error of `ratio`, as a share of it. */
  readonly error: number;
  /** `"unclear"` means that the noise neither shows a difference nor rules one out. */
  readonly outcome: "slower" | "faster" | "same" | "unclear";
}

/** Student's t-test on the logarithms of at least two ratios. */
export function judge(ratios: readonly number[]): Verdict {
  const logs = ratios.map(Math.log);
  const freedom = logs.length - 1;
  const mean = logs.reduce((sum, log) => sum + log, 0) / logs.length;
  const error = Math.sqrt(logs.reduce((sum, log) => sum + (log - mean) ** 2, 0) / freedom / logs.length);
  // Wallace's approximation (1959) of the quantile of t that corresponds to Z.
  const t = Math.sqrt(freedom * Math.expm1((Z * (8 * freedom + 3) / (8 * freedom + 1)) ** 2 / freedom));
  const ratio = Math.exp(mean);
  const size = Math.abs(mean);
  if (size >= DIFFERENT_MIN && size > t * error) return { ratio, error, outcome: mean > 0 ? "slower" : "faster" };
  return { ratio, error, outcome: size + 2 * error < SAME_MAX ? "same" : "unclear" };
}

/** Whether a few more rounds are likely to show a difference: it is large enough, and three standard errors. */
export function isSuspect({ ratio, error }: Verdict): boolean {
  return Math.abs(Math.log(ratio)) >= Math.max(DIFFERENT_MIN, 3 * error);
}
