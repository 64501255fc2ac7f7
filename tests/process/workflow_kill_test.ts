import { SeededRandom } from "../../src/testing/spi.ts";
import { orderUnderKills } from "../support/orders_kills.ts";
import { needs } from "../support/permissions.ts";

needs("read", "write", "run");

Deno.test("Order workflows finish or roll back despite kills, and each external effect happens once", async () => {
  const folder = await Deno.realPath(await Deno.makeTempDir({ prefix: "cinema-" }));
  try {
    await orderUnderKills({ folder, random: new SeededRandom(1), orders: 8, kills: 3, livesMs: 200 });
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
