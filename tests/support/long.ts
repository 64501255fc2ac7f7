/**
 * The gate skips the slowest tests, and samples the seeds of others. `deno task test:slow long` runs all.
 * @module
 */

/** Whether the tests were started with `-- --long`. */
export const isLong: boolean = Deno.args.includes("--long");

/** Whether this is plain `deno test`, which finds the tests through `tests/gen/`, unlike `deno task test`. */
export const isPlain: boolean = !isLong && /\/tests\/gen\/\w+\.ts$/.test(Deno.mainModule);

/** Whether this is `deno task test` or plain `deno test`, which leave out the heavy tests. */
const isQuick = isPlain || Deno.args.includes("--quick");

/** How many of `count` seeds or cases this run tries. */
export function sampleOf(count: number): number {
  return isLong ? count : shortened(Math.ceil(count / 5));
}

/** Reduces a number of seeds, kills or items to a quarter under plain `deno test`. */
export function shortened(count: number): number {
  return isPlain ? Math.ceil(count / 4) : count;
}

/** Registers a heavy test in a quick file. `deno task test:slow heavy` finds such tests by the end of their names. */
export function heavyTest(name: string, fn: (t: Deno.TestContext) => void | Promise<void>): void {
  if (!isQuick) Deno.test(`${name} (heavy)`, fn);
}

/** Registers a slow test, which runs only with `--long`. */
export function longTest(name: string, fn: (t: Deno.TestContext) => void | Promise<void>): void {
  Deno.test({ name, fn, ignore: !isLong });
}
