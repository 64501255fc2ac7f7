/**
 * Checks the laws of topics on random histories. The arguments are the number of seeds and the first.
 * @module
 */

import { checkSeed } from "../sim/topics/check.ts";

const count = Number(Deno.args[0] ?? 300);
const first = Number(Deno.args[1] ?? 1);
let failures = 0;
for (let seed = first; seed < first + count; seed++) {
  const report = await checkSeed(seed);
  if (report === undefined) continue;
  failures++;
  console.log(report);
}
console.log(`${count - failures} of ${count} histories obey the laws of topics`);
Deno.exit(failures === 0 ? 0 : 1);
