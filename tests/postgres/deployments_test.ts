import { PostgresStore } from "@cinema/cinema/durable";
import { playDeployments } from "../src/durable/actor/upgrade/deployments.ts";
import { forSeeds } from "../support/seeded.ts";
import { isLong, newSchema, postgresJs, serverUrl } from "./clients.ts";

Deno.test("an actor that is restarted, redeployed, compacted, exported and imported answers like one that never was", async () => {
  await using server = postgresJs(serverUrl());
  await forSeeds(isLong ? 40 : 2, async (random) => {
    await using stores = new AsyncDisposableStack();
    const open = async () => stores.use(await PostgresStore.open(server.client, { schema: newSchema(), shards: 2 }));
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
  });
});
