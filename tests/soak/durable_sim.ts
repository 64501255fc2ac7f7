/**
 * Payments between durable actors, and the model check of collections, on a store that fails in every way, in virtual
 * time and on thousands of seeds: `deno task soak durable-sim 5000 1` runs so many from the first one. Each seed that
 * has found something wrong is told with what it was, and shows it again.
 *
 * @module
 */

import { play } from "../sim/payments.ts";
import { checkInCluster, checkInOneProcess } from "../src/durable/collection/model_runs.ts";

const [count = 5_000, first = Math.floor(Math.random() * 1e9)] = Deno.args.map(Number);
if (!(count > 0 && first >= 0)) throw new RangeError("Usage: deno task soak durable-sim [how many seeds] [the first]");
console.log(`${count} seeds from ${first}`);
let wrong = 0;
for (let seed = first; seed < first + count; seed++) {
  const problems = [...await play(seed)];
  const checkCollections = seed % 3 === 0 ? checkInCluster : checkInOneProcess;
  if (seed % 5 === 0) await checkCollections(seed, 180).catch((error) => problems.push(`${error}`));
  if (problems.length > 0) {
    wrong++;
    console.log(`Seed ${seed}: ${problems.slice(0, 5).join("; ")}`);
  }
  if ((seed + 1 - first) % 1_000 === 0) console.log(`${seed + 1 - first} seeds are played`);
}
console.log(wrong === 0 ? "Everything balances" : `${wrong} seeds have found something wrong`);
if (wrong > 0) Deno.exit(1);
