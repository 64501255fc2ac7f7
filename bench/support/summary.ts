/**
 * The lines below a table of `deno bench`.
 *
 * @module
 */

/** Another thread of Deno prints the table, and nothing tells when it has printed the last row. */
const TABLE_MS = 200;

const summaries: (() => string | undefined)[] = [];

/** Prints a text below the table of this file, when all its benchmarks have run. */
export function summarize(summary: () => string | undefined): void {
  summaries.push(summary);
}

globalThis.addEventListener("unload", () => {
  const texts = summaries.flatMap((summary) => summary() ?? []);
  if (texts.length === 0) return;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, TABLE_MS);
  console.log(`\n${texts.join("\n")}`);
});
