/**
 * The process that runs the benchmarks of one file, in one checkout. It prints their names as a line of JSON. Then it
 * runs each one whose name it reads, without its floor, and prints the times of an operation.
 *
 * @module
 */

import { cpuUsage } from "node:process";
import { type Comparison, comparisons, nsPerOperation } from "../support/compare.ts";
import { linesOf } from "../peers/lines.ts";
import { EXPECTED, type Name, type Program, SIZES } from "../savina/suite.ts";

const file = Deno.args[0]!;
// Outside `deno bench`, a file of benchmarks only fills `comparisons`.
const { run }: { run: Program<Name> } = await import(`../${file}`);
const program = /^savina\/cinema\/(\w+)\.ts$/.exec(file)?.[1] as Name | undefined;
const benchmarks = program === undefined ? comparisons : [savina(program)];

console.log(JSON.stringify(benchmarks.map(({ name }) => name)));
for await (const line of linesOf(Deno.stdin.readable)) {
  const { prepare, cinema, operations, median = false, childCpuMs } = benchmarks.find(({ name }) => name === line)!;
  await prepare?.();
  const before = cpuUsage();
  const ns = await nsPerOperation(cinema, operations, median);
  const { user, system } = cpuUsage(before);
  const cpuUs = user + system + (childCpuMs?.() ?? 0) * 1_000;
  console.log(JSON.stringify({ ns, cpuNs: cpuUs * 1_000 / operations }));
}
// Some files leave connections open.
Deno.exit();

function savina(name: Name): Omit<Comparison, "floor" | "unit"> {
  const expected = EXPECTED[name](SIZES[name] as never);
  return {
    name: `savina: ${name.replaceAll("_", " ")}`,
    operations: 1,
    async cinema() {
      const result = await run(SIZES[name]);
      if (Math.abs(result - expected) <= 1e-9 * Math.abs(expected)) return;
      throw new Error(`Cannot trust ${name}: it gave ${result} instead of ${expected}`);
    },
  };
}
