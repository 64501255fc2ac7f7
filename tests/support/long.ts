/**
 * The gate skips the slowest tests, and tries a sample of the seeds of others. `deno task test:slow long` runs all.
 * @module
 */

/** Whether the tests were started with `-- --long`. */
export const isLong: boolean = Deno.args.includes("--long");

/** How many of `count` seeds or cases this run tries. */
export function sampleOf(count: number): number {
  return isLong ? count : Math.ceil(count / 5);
}

/** Registers a test that takes seconds, which the gate skips. */
export function longTest(name: string, fn: (t: Deno.TestContext) => void | Promise<void>): void {
  Deno.test({ name, fn, ignore: !isLong });
}
