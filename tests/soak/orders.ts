/**
 * Processes that work on orders are killed again and again on the same store, while a service outside charges, ships
 * and refunds: `deno task soak orders 300 80`. In the end each order is done or undone, and each thing has happened
 * once.
 *
 * @module
 */

import { SeededRandom } from "../../src/testing/spi.ts";
import { orderUnderKills } from "../support/orders_kills.ts";

const [orders = 300, kills = 80, seed = Math.floor(Math.random() * 1e9)] = Deno.args.map(Number);
if (!(orders >= 1 && kills >= 1 && seed >= 0)) {
  throw new RangeError("Usage: deno task soak orders [orders] [kills] [seed]");
}
console.log(`${orders} orders and ${kills} kills with seed ${seed}`);
const folder = await Deno.realPath(await Deno.makeTempDir({ prefix: "cinema-" }));
const { done, calls } = await orderUnderKills({
  folder,
  random: new SeededRandom(seed),
  orders,
  kills,
  livesMs: 300,
  killed: (count) => count % 10 === 0 && console.log(`${count} processes were killed`),
});
await Deno.remove(folder, { recursive: true });
console.log(
  `All orders are done or undone. Each was charged once, and either shipped or refunded once: the service was called ${calls} ` +
    `times, and did ${done.length} things.`,
);
