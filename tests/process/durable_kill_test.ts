// Processes that use a store are killed at any moment, also while it is copied and compacted.

import { assert } from "@std/assert";
import { SeededRandom } from "../../src/testing/spi.ts";
import { outliveDeadlyTimer } from "../support/deadly_timer.ts";
import { inFolder } from "../support/folder.ts";
import { payUnderKills } from "../support/payments_kills.ts";
import { heavyTest, isLong } from "../support/long.ts";
import { needs } from "../support/permissions.ts";

needs("read", "write", "run");

for (const durability of isLong ? ["power-cut", "crash"] as const : ["power-cut"] as const) {
  Deno.test(`Acknowledged changes survive kill -9 and are applied exactly once (${durability})`, async () => {
    const folder = await Deno.realPath(await Deno.makeTempDir({ prefix: "cinema-" }));
    try {
      const random = new SeededRandom(1);
      const isOver = (kills: number) => kills === 4;
      const report = await payUnderKills({ folder, random, durability, livesMs: 300, isOver });
      assert(report.answered > 0);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  });
}

heavyTest(
  "an order ships although a timer on SQLite kills each process that runs it",
  () => inFolder((folder) => outliveDeadlyTimer(`${folder}/store.db`)),
);
