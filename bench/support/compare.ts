/**
 * How a benchmark is measured: beside its floor, in the same process, in turns.
 *
 * @module
 */

import { median } from "./median.ts";
import { medianPair, type Pair, ratioOf } from "./median_pair.ts";
import { summarize } from "./summary.ts";

/** One thing to measure. */
export interface Comparison {
  /** What is measured. */
  readonly name: string;
  /** How many operations one run does. */
  readonly operations: number;
  /** What those operations are, such as "asks, one by one". With their number, it names the row of the table. */
  readonly unit: string;
  /** The least that must be done for it. */
  readonly floor: Side;
  /**
   * The same with Cinema. Throws unless the last message was handled. It must not rely on anything that the floor
   * does, because `guard/` runs it without the floor.
   */
  readonly cinema: Side;
  /** What the second side is called, where it is not Cinema. */
  readonly subject?: string;
  /** Makes what a run of Cinema uses up; the time that this takes does not count. */
  readonly prepare?: () => void | Promise<void>;
  /** How often each side runs, where the default takes too long; none of the runs only warms up then. */
  readonly runs?: number;
  /** Whether the median of single operations counts, rather than their mean: both sides call `lap` after each. */
  readonly median?: boolean;
  /** The CPU time in ms of the process that the last run has started, which `guard/` cannot see by itself. */
  readonly childCpuMs?: () => number;
}

/** One run of one side. */
export type Side = (lap: () => void) => Promise<void>;

/** Whether every benchmark is only to be run through, so that none rots: `deno bench bench/ -- --smoke`. */
export const isSmoke: boolean = Deno.args.includes("--smoke");

/** How often to do something: a thousandth of it where the figures do not matter, at least `least`. */
export function times(count: number, least = 1): number {
  return isSmoke ? Math.max(least, Math.ceil(count / 1_000)) : count;
}

/** Runs of each side, at the least, and runs that only compile the code and do not count. */
const RUNS = isSmoke ? 1 : 7;
const WARMUP = isSmoke ? 0 : 2;

/** With longer names, a table of `deno bench` is wider than 120 columns. */
const ROW_CHARS_MAX = 23;

/** Every comparison that has been registered, for `guard/`. */
export const comparisons: Comparison[] = [];

/**
 * Registers a benchmark that runs both sides in turns. The table of `deno bench` shows the time of one run of Cinema;
 * the summary below it shows the median pair of runs, in ns an operation, and its ratio.
 */
export function compare(comparison: Comparison): void {
  comparisons.push(comparison);
  const { name, operations, floor, cinema, prepare, median: isMedian = false, subject = "cinema" } = comparison;
  const { runs = RUNS } = isSmoke ? {} : comparison;
  const warmup = runs === RUNS ? WARMUP : 0;
  const floors: number[] = [];
  const cinemas: number[] = [];
  const row = `${operations.toLocaleString("en", { notation: "compact" })} ${comparison.unit}`;
  Deno.bench({ name: row, n: runs, warmup }, async (bench) => {
    if (row.length > ROW_CHARS_MAX) throw new Error(`Cannot fit "${row}" into the table: shorten its unit`);
    // Deno repeats what is quick many times.
    if (isSmoke && floors.length > 0) return;
    floors.push(await nsPerOperation(floor, operations, isMedian));
    await prepare?.();
    bench.start();
    cinemas.push(await nsPerOperation(cinema, operations, isMedian));
    bench.end();
  });
  summarize(() => {
    if (isSmoke) return;
    const pairs = cinemas.map((ns, i): Pair => [floors[i]!, ns]).slice(warmup);
    if (pairs.length === 0) return;
    const ratios = pairs.map(ratioOf);
    const spread = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
    const pair = medianPair(pairs);
    const sides = `floor ${pair[0].toFixed(0)} ns, ${subject} ${pair[1].toFixed(0)} ns`;
    return `${name}\n  ${sides}, ratio ${ratioOf(pair).toFixed(2)} (${spread}; ${pairs.length} runs)`;
  });
}

/** Makes sure that everything was handled: a benchmark that lost messages must not look fast. */
export function expectHandled(handled: number, expected: number): void {
  if (handled !== expected) throw new Error(`Cannot trust the run: ${handled} of ${expected} messages were handled`);
}

/** Times one run: the mean of its operations, or the median of its laps. */
export async function nsPerOperation(run: Side, operations: number, isMedian: boolean): Promise<number> {
  const laps: number[] = [];
  const start = performance.now();
  let last = start;
  await run(() => {
    const now = performance.now();
    laps.push(now - last);
    last = now;
  });
  if (isMedian) return median(laps) * 1e6;
  return (performance.now() - start) * 1e6 / operations;
}
