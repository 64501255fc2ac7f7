/**
 * Rounds the figures that the observer shows.
 * @module
 */

/** A number, rounded to one decimal place. */
export function tenths(value: number): number {
  return Math.round(value * 10) / 10;
}

/** A rate per second, rounded to one decimal place. */
export function perSecond(count: number, elapsedMs: number): number {
  return Math.round(count / elapsedMs * 10_000) / 10;
}
