/**
 * The gate tries a sample of the seeds and cases of slow tests. `deno task test:slow long` tries all.
 * @module
 */

/** Whether the tests were started with `-- --long`. */
export const isLong: boolean = Deno.args.includes("--long");

/** How many of `count` seeds or cases this run tries. */
export function sampleOf(count: number): number {
  return isLong ? count : Math.ceil(count / 3);
}
