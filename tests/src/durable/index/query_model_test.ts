import { systemClock } from "../../../../src/base/clock.ts";
import { SqliteStore } from "../../../../src/durable/mod.ts";
import { distantStore } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { inFolder } from "../../../support/folder.ts";
import { isLong } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { forSeeds } from "../../../support/seeded.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { playIndexes } from "./property.ts";

needs("read", "write");

for (const isShared of [false, true]) {
  Deno.test(`an index query matches a scan of all actors, in memory ${isShared ? "on two nodes" : "in one process"}`, async () => {
    using _log = recordLog();
    await forSeeds(isLong ? 40 : 2, async (random) => {
      const time = new Nodes();
      const { clock } = time;
      const pause = () => new Promise<void>((resolve) => clock.schedule(random.below(4), resolve));
      const store = distantStore(new AuditedStore({ shards: 4 }), (call) => call().finally(pause));
      await time.run(playIndexes({ store, clock, isShared }, random), 600_000);
    });
  });
}

Deno.test("an index query matches a scan of all actors, on SQLite", async () => {
  using _log = recordLog();
  await forSeeds(isLong ? 20 : 1, (random) =>
    inFolder(async (folder) => {
      await using store = await SqliteStore.open(`${folder}/store.db`);
      await playIndexes({ store, clock: systemClock, isShared: false }, random);
    }));
});
