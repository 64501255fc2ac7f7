// More seeds: deno test --allow-read --allow-write tests/src/durable/actor/upgrade/deployments_test.ts -- --seeds=2000

import { SqliteStore } from "../../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../../support/audited.ts";
import { inFolder } from "../../../../support/folder.ts";
import { sampleOf } from "../../../../support/long.ts";
import { needs } from "../../../../support/permissions.ts";
import { forSeeds } from "../../../../support/seeded.ts";
import { playDeployments } from "./deployments.ts";

needs("read", "write");

const seeds = Number(Deno.args.find((arg) => arg.startsWith("--seeds="))?.slice("--seeds=".length) ?? sampleOf(100));

Deno.test("an actor that is restarted and redeployed answers like one that never was (in memory)", () =>
  forSeeds(
    seeds,
    (random) => playDeployments({ store: new AuditedStore({ forgets: random.below(4) === 0 }) }, random),
  ));

Deno.test("an actor that is restarted, redeployed, compacted, exported and imported answers like one that never was", () =>
  forSeeds(Math.ceil(seeds / 20), (random) =>
    inFolder(async (folder) => {
      await using stores = new AsyncDisposableStack();
      let files = 0;
      const open = async () => stores.use(await SqliteStore.open(`${folder}/${++files}.db`, { durability: "crash" }));
      const storage = {
        store: await open(),
        compact: (): Promise<unknown> => storage.store.compact({ onlyDeleted: false }),
        async transfer(): Promise<void> {
          const next = await open();
          await next.import(storage.store.export());
          storage.store = next;
        },
      };
      await playDeployments(storage, random);
    })));
