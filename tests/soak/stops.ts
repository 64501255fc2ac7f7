/**
 * Checks that a graceful stop changes no result of random programs. The arguments are the number of seeds and the
 * first.
 * @module
 */

import { checkSeed } from "../sim/stops/check.ts";

const count = Number(Deno.args[0] ?? 600);
const first = Number(Deno.args[1] ?? 1);
let failures = 0;
for (let seed = first; seed < first + count; seed++) {
  const report = await checkSeed(seed);
  if (report === undefined) continue;
  failures++;
  console.log(`${report}\n`);
}
console.log(`${count - failures} of ${count} programs keep their results`);
Deno.exit(failures === 0 ? 0 : 1);
