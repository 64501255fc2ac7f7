// Deployments: code of several versions, and projections while their shards move. In virtual time.

import { assert, assertEquals } from "@std/assert";
import type { Message } from "../../../../mod.ts";
import { DurableActor, type Entities, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { LAST_BATCH_MS } from "../../../../src/durable/sharding/limits.ts";
import { shardOf } from "../../../../src/durable/store/shard_of.ts";
import { Delay } from "../../../../src/internal/waiting/delay.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "./nodes.ts";

type Add = Message<number> & { type: "add" };
const Counters = entity<Add>("wallet");
class Sum {
  total = 0;
  added(_: object): void {
    this.total++;
  }
}
class Counter extends DurableActor<Add, Sum> {
  add(): number {
    this.persist({ type: "added" });
    return this.state.total;
  }
}
const hosting = (version: number) => (entities: Entities) =>
  entities.host(Counters, () => new Counter(new Sum()), { migrations: new Array(version).fill({}) });
const KEYS = Array.from({ length: 40 }, (_, n) => `key-${n}`);
const KEY_OF_EACH_SHARD = [...new Map(Array.from({ length: 999 }, (_, n) => [shardOf(`${n}`, 64), `${n}`])).values()];
const addAll = (entities: Entities, keys = KEYS) =>
  Promise.all(keys.map((key) => entities.at(Counters, key).send({ type: "add" })));
const count = (nodes: Nodes, id: string, kind: string) =>
  nodes.events.get(id)!.filter((one) => one.kind === kind).length;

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

/** Starts a node whose consumer takes `ms` for a batch, and notes the key of each event. */
async function projecting(nodes: Nodes, id: string, { ms, seen }: { ms: number; seen: string[] }) {
  const entities = await nodes.start(id, hosting(0));
  const projection = entities.project("search", Counters, Sum, async (events) => {
    await new Delay(nodes.clock, ms).over;
    seen.push(...events.map(({ key }) => key));
  });
  return { entities, projection };
}

Deno.test("a projection that hangs holds up neither a move nor the handover of a node that closes", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 4 }));
  const { entities: a } = await projecting(nodes, "a", { ms: 60_000, seen: [] });
  await nodes.run(addAll(a));
  const { entities: b } = await projecting(nodes, "b", { ms: 60_000, seen: [] });
  for (let ms = 0; ms < 9_000; ms += 700) {
    await nodes.clock.advance(700);
    await nodes.run(addAll(b), 100);
  }
  assert(count(nodes, "a", "shard-given-up") > 0);
  a.close();
  await nodes.clock.advance(LAST_BATCH_MS + 100);
  await nodes.run(addAll(b), 100);
  assertEquals(count(nodes, "b", "shard-taken"), 4);
});

Deno.test("a projection batch that finishes soon after a handover starts is not redelivered by the next owner", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 4 }));
  const seen: string[] = [];
  const { entities: a } = await projecting(nodes, "a", { ms: 200, seen });
  await nodes.run(addAll(a));
  const { projection } = await projecting(nodes, "b", { ms: 200, seen });
  await nodes.run(a.close());
  await nodes.run(projection.caughtUp());
  assertEquals(seen.toSorted(), KEYS.toSorted());
});

Deno.test("caughtUp() waits for shards that are not open yet, and for those of other nodes", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 8 }));
  const first = await nodes.start("first", hosting(0));
  await nodes.run(addAll(first));
  await nodes.run(first.close());
  const seen: string[] = [];
  const { entities, projection } = await projecting(nodes, "a", { ms: 10, seen });
  await projecting(nodes, "b", { ms: 3_000, seen });
  await nodes.run(projection.caughtUp());
  assertEquals(seen.length, KEYS.length);
  await nodes.run(addAll(entities));
  await nodes.run(projection.caughtUp());
  assertEquals(seen.length, 2 * KEYS.length);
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
