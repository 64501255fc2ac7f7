/**
 * The gate skips the slowest tests, and tries a sample of the seeds of others. `deno task test:slow long` runs all.
 * @module
 */

/** Whether the tests were started with `-- --long`. */
export const isLong: boolean = Deno.args.includes("--long");

/** Whether this is plain `deno test`, which finds the tests through `tests/gen/`. The gate does not. */
export const isPlain: boolean = !isLong && /\/tests\/gen\/\w+\.ts$/.test(Deno.mainModule);

/** How many of `count` seeds or cases this run tries. */
export function sampleOf(count: number): number {
  return isLong ? count : shortened(Math.ceil(count / 5));
}

/** A number of seeds, kills or items that the gate uses in full, and of which plain `deno test` uses a quarter. */
export function shortened(count: number): number {
  return isPlain ? Math.ceil(count / 4) : count;
}

/** Registers a test that takes seconds, which the gate skips. */
export function longTest(name: string, fn: (t: Deno.TestContext) => void | Promise<void>): void {
  Deno.test({ name, fn, ignore: !isLong });
}
