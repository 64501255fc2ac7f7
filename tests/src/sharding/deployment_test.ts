// Deployments, during which nodes run code of several versions. In virtual time.

import { assert, assertEquals } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { ActorSystem } from "../../../mod.ts";
import { Entities, entity, MemoryStore, workflow } from "../../../src/durable/mod.ts";
import { shardOf } from "../../../src/keyed/shard_of.ts";
import { Simulation } from "../../../src/testing/mod.ts";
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

const Waits = workflow<void, void>("wait");

/** A node with old code, and one with new code that has stored all counters. */
async function halfDeployed(seed: number) {
  const sim = new Simulation({ seed, delayMs: [0.5, 5] });
  const store = new MemoryStore({ shards: 8, forgets: false });
  const start = (id: string, version: number) =>
    sim.start(id, async (process) => {
      const node = new ClusterNode(id, process.addr, { ...process, preset: "wan" });
      await node.join(["old:7000"]);
      const entities = await Entities.open(new ActorSystem(process), { store: process.reach(store), node });
      hosting(version)(entities);
      entities.host(Waits, async (_, { step, sleep }) => {
        await step("work", () => new Promise<void>((resolve) => process.clock.schedule(100, resolve)));
        await sleep(2_000);
      }, { version: `${version}` });
      return entities;
    });
  const old = await start("old", 0);
  const replaced = await start("replaced", 1);
  await sim.advance(3_000);
  await sim.run(addAll(old));
  return { sim, start, old, replaced };
}

for (const seed of [1, 2, 3]) {
  Deno.test(`no actor is held if a node closes as soon as its successor has started (seed ${seed})`, async () => {
    const { sim, start, old, replaced } = await halfDeployed(seed);
    await start("successor", 1);
    const closed = replaced.close();
    for (let round = 2; round < 20; round++) assertEquals(new Set(await sim.run(addAll(old))), new Set([round]));
    await sim.run(closed, 200);
  });
}

Deno.test("a closing node with running steps keeps its workflows for a successor that starts a moment later", async () => {
  const { sim, start, old, replaced } = await halfDeployed(1);
  await sim.run(Promise.all(KEYS.map((key) => old.at(Waits, key).start())));
  const givenTo = new Set<string | undefined>();
  replaced.events.pipeTo(
    new WritableStream({ write: (event) => void (event.kind === "shard-given-up" && givenTo.add(event.to)) }),
  );
  const closed = replaced.close({ timeout: 10_000 });
  await sim.advance(300);
  await start("successor", 1);
  await sim.run(closed);
  await sim.run(Promise.all(KEYS.map((key) => old.at(Waits, key).result())));
  assertEquals(givenTo, new Set(["successor"]));
});

Deno.test("the last node with new code serves its shards while it waits for a successor, and then closes", async () => {
  const { sim, old, replaced } = await halfDeployed(1);
  const closed = replaced.close();
  await sim.advance(800);
  assertEquals(new Set(await sim.run(addAll(old))), new Set([2]));
  await sim.run(closed, 400);
});

Deno.test("the wait for a successor leaves half of a short timeout for the moves", async () => {
  const { sim, replaced } = await halfDeployed(1);
  await sim.run(replaced.close({ timeout: 600 }), 500);
});
