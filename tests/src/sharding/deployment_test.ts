// Deployments, during which nodes run code of several versions. In virtual time.

import { assert, assertEquals } from "@std/assert";
import { type Entities, entity, MemoryStore } from "../../../src/durable/mod.ts";
import { shardOf } from "../../../src/keyed/shard_of.ts";
import { AuditedStore } from "../../support/audited.ts";
import { Nodes } from "./nodes.ts";
import { type Add, addAll, count, Counter, hosting, KEYS, Sum } from "./counters.ts";

const KEY_OF_EACH_SHARD = [...new Map(Array.from({ length: 999 }, (_, n) => [shardOf(`${n}`, 64), `${n}`])).values()];

for (const how of ["closed", "killed"]) {
  Deno.test(`no actor is held while four nodes are ${how} and replaced by newer code, one by one`, async () => {
    await using nodes = new Nodes(new MemoryStore({ forgets: false }));
    const client = await nodes.start("client", () => {});
    const old: Entities[] = [];
    for (let n = 0; n < 4; n++) old.push(await nodes.start(`shop-${n}`, hosting(0)));
    await nodes.clock.advance(1_500);
    let rounds = 0;
    const round = async () =>
      assertEquals(new Set(await nodes.run(addAll(client, KEY_OF_EACH_SHARD))), new Set([++rounds]));
    for (const [n, entities] of [...old.entries()].reverse()) {
      await round();
      if (how === "closed") await nodes.run(entities.close());
      else nodes.stop(`shop-${n}`), nodes.network.kill(`shop-${n}`);
      await nodes.clock.advance(7_000);
      await round();
      await nodes.start(`shop-${n}`, hosting(1));
      await nodes.clock.advance(12_000);
      assert(count(nodes, `shop-${n}`, "shard-taken") > 0, "a new node gets its share");
    }
    await round();
  });
}

Deno.test("the shards of a newer node that dies go to another newer one, and to older ones only after that", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 16 }));
  const old = await nodes.start("old", hosting(0));
  for (const id of ["new-1", "new-2"]) await nodes.start(id, hosting(1));
  await nodes.clock.advance(1_500);
  await nodes.run(addAll(old));
  const taken = count(nodes, "old", "shard-taken");
  nodes.stop("new-1"), nodes.network.kill("new-1");
  await nodes.clock.advance(20);
  await nodes.run(addAll(old));
  assertEquals(count(nodes, "old", "shard-taken"), taken);
  nodes.stop("new-2"), nodes.network.kill("new-2");
  await nodes.clock.advance(20);
  await nodes.run(addAll(old, KEYS.map((key) => `another ${key}`)));
});

Deno.test("a node hands the shards of many kinds over as fast as those of one", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 10 }));
  const kinds = Array.from({ length: 12 }, (_, n) => entity<Add>(`kind-${n}`));
  const a = await nodes.start(
    "a",
    (entities) => kinds.forEach((kind) => entities.host(kind, () => new Counter(new Sum()))),
  );
  await nodes.run(Promise.all(kinds.flatMap((kind) => KEYS.map((key) => a.at(kind, key).send({ type: "add" })))));
  nodes.link("a").slowMs = 25;
  await nodes.run(a.close(), 1_000);
});
