/**
 * What `handover` costs in a rolling deployment of two processes without a store: `deno task bench moving-keys`. The
 * arguments are the numbers of keys in the whole cluster.
 *
 * A key can move more than once, so the CPU time of all hosts is divided by the number of moves. That time includes the
 * joins, and the traffic to 20 further keys. The row with 0 keys shows that fixed cost.
 *
 * @module
 */

import { assertEquals } from "@std/assert";
import { deploy, NO_FAULTS } from "../../tests/process/handover/deployment.ts";

const sizes = Deno.args.length > 0 ? Deno.args.map(Number) : [0, 1_000, 10_000, 100_000];
if (!sizes.every((size) => Number.isInteger(size) && size >= 0)) {
  throw new RangeError("Usage: deno task bench moving-keys [numbers of keys]");
}

console.log("| keys | moves | longest ask, ms | CPU, ms | CPU per moved key, µs |");
console.log("| ---: | ---: | ---: | ---: | ---: |");
for (const quietKeys of sizes) {
  const { moves, longestAskMs, cpuMs, faults, log } = await deploy({ quietKeys, style: "rolling" });
  const cells = [quietKeys, moves, longestAskMs, cpuMs, 1_000 * cpuMs / moves];
  console.log(`| ${cells.map((cell) => Math.round(cell).toLocaleString("en")).join(" | ")} |`);
  assertEquals(faults, NO_FAULTS, log);
}
