/**
 * Processes that make payments between durable accounts are killed again and again on the same store, for so many
 * minutes: `deno task soak durable 10`. In the end every account must have what it must have.
 *
 * @module
 */

import { SeededRandom } from "../../src/testing/spi.ts";
import { payUnderKills } from "../support/payments_kills.ts";

const minutes = Number(Deno.args[0] ?? 5);
const seed = Number(Deno.args[1] ?? Math.floor(Math.random() * 1e9));
if (!(minutes > 0 && seed >= 0)) throw new RangeError("Usage: deno task soak durable [minutes] [seed]");
console.log(`${minutes} minutes with seed ${seed}`);
const end = performance.now() + minutes * 60_000;
const folder = await Deno.realPath(await Deno.makeTempDir({ prefix: "cinema-" }));
const report = await payUnderKills({
  folder,
  random: new SeededRandom(seed),
  durability: "power-cut",
  livesMs: 3_000,
  isOver: () => performance.now() > end,
});
await Deno.remove(folder, { recursive: true });
console.log(
  `${report.kills} processes were killed after ${report.answered} payments were answered; of ${report.again} nobody knew. ` +
    "None was lost, none was made twice, and all accounts balance.",
);
