/**
 * Whole clusters of durable actors in virtual time, with nodes, network and store that fail, one for each seed. A judge
 * compares what clients were told with what is stored: `deno task soak entities 1 1000`. Ends with 1 where it finds
 * something.
 *
 * @module
 */

import { play } from "../sim/sharded_world.ts";

const [first = 1, last = first + 99] = Deno.args.map(Number);
if (!(first >= 0 && last >= first)) throw new RangeError("Usage: deno task soak entities [first seed] [last seed]");

let found = 0;
for (let seed = first; seed <= last; seed++) {
  const problems = await play(seed);
  if (problems.length > 0) found++;
  for (const problem of problems) console.log(`seed ${seed}: ${problem}`);
  if ((seed - first + 1) % 100 === 0) console.log(`${seed - first + 1} clusters, ${found} with problems`);
}
console.log(`Seeds ${first} to ${last}: ${found === 0 ? "every history is right" : `${found} clusters with problems`}`);
Deno.exit(found === 0 ? 0 : 1);
