// A replica is promoted while the former primary still runs, and connections lead to both.

import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { Entities, StoreError } from "@cinema/cinema/durable";
import { state, turn, Writer } from "../../src/durable/engines.ts";
import { CLIENTS, inStore } from "../clients.ts";
import { Counter, Counters } from "../counters.ts";
import { engineIn } from "../engine_in.ts";
import { Relay } from "../../../.tools/postgres/relay.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { retried } from "./retried.ts";

const change = (n: number) => turn("k/a", { state: state(`${n}`) });

for (const [name, client] of Object.entries(CLIENTS)) {
  Deno.test(`A store that has reached the new primary refuses the former one, and says why (${name})`, async () => {
    await using former = await PostgresServer.start();
    await using promoted = await former.replica();
    await using address = new Relay(former.url);
    await inStore(async ({ engine }) => {
      const leadTo = ({ url }: PostgresServer): void => {
        address.target = url;
        address.disconnect();
      };
      const old = await Writer.of(engineIn(engine));
      await former.replayedBy(promoted);
      await promoted.promote();
      leadTo(promoted);
      await assertRejects(() => old.engine.history("k", 0), StoreError, "restarted or was replaced");
      const writer = await Writer.of(engineIn(engine));
      await writer.write(change(1));
      leadTo(former);
      const shard = engine.shard("k", 0);
      const calls = [() => shard.load("k/a"), () => shard.take("a"), () => shard.settle(writer.claim)];
      for (const call of [...calls, () => engine.renewLease("a")]) {
        await assertRejects(call, StoreError, "leads to a former primary");
      }
      assertEquals(await old.write(change(2)), "went-back");
      leadTo(promoted);
      assertEquals((await shard.load("k/a")).state?.text, "1");
      assertEquals(await writer.write(change(3)), "stored");
    }, { client, url: address.url });
  });

  Deno.test(`With two primaries, actor state rolls back only once, and the loss is logged once (${name})`, async () => {
    await using former = await PostgresServer.start();
    await using promoted = await former.replica();
    await using address = new Relay(former.url);
    await inStore(async ({ store, run }) => {
      const failures: string[] = [];
      const losses = () => failures.filter((text) => text.includes("has lost changes"));
      await using system = new ActorSystem({ onUnobservedFailure: ({ error }) => void failures.push(`${error}`) });
      await using entities = await Entities.open(system, { store });
      entities.host(Counters, () => new Counter({ count: 0 }));
      const add = (key = "ada") => entities.at(Counters, key).send({ type: "add" });
      await add();
      await former.replayedBy(promoted);
      await promoted.promote();
      for (let n = 0; n < 100; n++) await Promise.all([add(), add("bob")]);
      address.target = promoted.url;
      const replies: number[] = [];
      for (let n = 0; n < 30; n++) {
        // The program's own queries shuffle the pool, and replace one of its connections.
        if (n === 1) await run("select pg_terminate_backend(pg_backend_pid())").catch((error) => error);
        // The store may never happen to get that one.
        if (n === 20 && !replies.includes(2)) address.disconnect();
        await Promise.allSettled(Array.from({ length: 10 }, () => run("select pg_sleep(random() / 50)")));
        replies.push(await add());
      }
      const first = replies.indexOf(2);
      assert(first >= 0, `${replies}`);
      assertEquals(replies.slice(first), replies.slice(first).map((_, at) => at + 2));
      await retried(() => assertEquals(losses().length, 1));
      await entities.close();
      assertEquals(losses().length, 1);
      assertStringIncludes(losses()[0]!, '"counter"');
    }, { client, url: address.url, shards: 4 });
  });
}
