// Connections that die in the middle of a commit: in the end everybody knows whether it was stored.

import { assert, assertEquals } from "@std/assert";
import { systemClock } from "@cinema/cinema";
import type { SharedStore } from "../../src/store/shared_store.ts";
import type { Claim, ShardStore } from "../../src/store/store.ts";
import { add, Kept, live } from "../src/durable/accounts.ts";
import { batch, state, turn } from "../src/durable/engines.ts";
import { CLIENTS, inStore, isLong, serverUrl } from "./clients.ts";
import { type Fate, PostgresProxy } from "./proxy.ts";
import { HANG_MS } from "../support/patience.ts";

async function claimIn(store: SharedStore): Promise<{ shard: ShardStore; claim: Claim }> {
  const shard = store.shard("k", 0);
  const { claim } = await shard.take("tests");
  assert(claim !== undefined);
  return { shard, claim };
}

interface EventEmitter {
  emit(event: string, value: unknown): boolean;
}

const FATES: readonly Fate[] = ["unsent", "unanswered", "late", "silent"];
const isStored: Readonly<Record<Fate, boolean>> = { unsent: false, unanswered: true, late: false, silent: false };

for (const [at, [name, client]] of Object.entries(CLIENTS).entries()) {
  for (const fate of isLong ? FATES : FATES.filter((_, index) => index % 2 === at)) {
    Deno.test(`The outcome of a commit whose connection dies is resolved: ${fate} (${name})`, async () => {
      await using proxy = new PostgresProxy(serverUrl());
      // Only silence needs a short timeout, and the tables are created without it.
      const schema = await inStore(({ schema }) => Promise.resolve(schema));
      const timeout = fate === "silent" ? 2_000 : HANG_MS;
      await inStore(async ({ engine }) => {
        const { shard, claim } = await claimIn(engine);
        const text = `"${fate} statement"`;
        proxy.lose(fate, fate);
        const commit = await shard.commit(claim, batch(claim, turn("k/a", { state: state(text) })));
        assertEquals(commit.kind, "unknown");
        const { endedAt, next } = await shard.settle(claim);
        assertEquals(endedAt, isStored[fate] ? 1 : 0);
        assertEquals([next?.epoch, next?.position], [claim.epoch + 1, endedAt]);
        await proxy.arrive();
        assertEquals((await shard.load("k/a")).state?.text, isStored[fate] ? text : undefined);
        const again = await shard.commit(next!, batch(next!, turn("k/a", { state: state("2") })));
        assertEquals([again.kind, (await shard.load("k/a")).state?.text], ["stored", "2"]);
      }, { client, url: proxy.url, schema, timeout });
    });
  }
}

/** What a replica lacks besides the latest event, and its row of the shard. */
const BEHIND: Readonly<Record<string, string>> = {
  "a turn": "position = position - 1",
  "the claim": "position = position - 1, epoch = epoch - 1, claim = ''",
};

for (const [what, row] of Object.entries(BEHIND)) {
  Deno.test(`A commit interrupted by a failover reports lost changes if the replica lacks ${what}`, async () => {
    await using proxy = new PostgresProxy(serverUrl());
    await inStore(({ store, run, schema }) =>
      live(store, async (entities) => {
        const events = Array.fromAsync(entities.events);
        const ada = entities.at(Kept, "ada");
        await ada.send(add(1));
        await ada.send(add(10));
        await run(`delete from "${schema}".event where seq = 2; delete from "${schema}".epoch;
          update "${schema}".shard set ${row} where position > 0`);
        proxy.lose('"n":100', "unsent");
        assertEquals(await ada.send(add(100)), 101);
        await entities.close();
        assertEquals((await events).filter(({ kind }) => kind === "changes-lost"), [
          { kind: "changes-lost", shards: [{ entity: "kept", shard: 0 }] },
        ]);
      }, systemClock), { client: CLIENTS["npm:pg"]!, url: proxy.url, shards: 1 });
  });
}

Deno.test("An npm:pg connection error during checkout from the pool does not crash the process", () =>
  inStore(async ({ client, engine }) => {
    let errors = 0;
    const pool = client as unknown as { once(event: string, listener: (client: EventEmitter) => void): void };
    pool.once("acquire", (taken) => queueMicrotask(() => errors += Number(taken.emit("error", new Error("Ended")))));
    await claimIn(engine);
    assertEquals(errors, 1);
  }, { client: CLIENTS["npm:pg"]! }));
