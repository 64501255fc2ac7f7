/**
 * Random histories of in-memory actors with and without `handover`. `deno task soak exclusive 300 1` plays 300
 * seeds, starting at 1. A run of a single seed also prints its trace.
 *
 * @module
 */

import { setLogger } from "../../mod.ts";
import { playHistory } from "../sim/exclusive/history.ts";

const [count = 300, first = Math.floor(Math.random() * 1e6)] = Deno.args.map(Number);
if (!(count > 0 && first >= 0)) throw new RangeError("Usage: deno task soak exclusive [number of seeds] [first seed]");

let failedSeeds = 0;
for (let seed = first; seed < first + count; seed++) {
  const { violations, trace, movedStates, answeredSearches } = await playHistory(seed);
  if (count === 1) console.log(trace.join("\n"));
  console.log(
    `Seed ${seed}: ${movedStates} moved states, ${answeredSearches} searches, ${violations.length} violations`,
  );
  for (const violation of violations.slice(0, 5)) console.log(`  ${violation}`);
  if (violations.length > 0) failedSeeds++;
}
// At the exit, the systems of killed nodes would log their counts of repeated failures, and bury the result.
setLogger(() => {});
console.log(`${count - failedSeeds} passed, ${failedSeeds} failed`);
if (failedSeeds > 0) Deno.exit(1);
