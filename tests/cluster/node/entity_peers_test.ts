// Durable actors on the nodes of a real cluster, in virtual time.

import { assertEquals } from "@std/assert";
import type { ClusterNode } from "../../../cluster/mod.ts";
import type { Message } from "../../../mod.ts";
import { DurableActor, Entities, type Entity, entity, MemoryStore } from "../../../src/durable/mod.ts";
import { Cluster } from "../../support/cluster_nodes.ts";

interface Add extends Message<number> {
  readonly type: "add";
  readonly n: number;
}
const Counters: Entity<Add> = entity<Add>("counter");
const add = (n: number): Add => ({ type: "add", n });
class Counter extends DurableActor<Add, { total: number }> {
  add({ n }: Add): number {
    return this.state.total += n;
  }
}

Deno.test("an entity is reached from any node, also after its node has left or was killed", async () => {
  await using cluster = new Cluster();
  const store = new MemoryStore();
  const open = async (node: ClusterNode) => {
    const entities = await Entities.open(cluster.system, { store, node });
    entities.host(Counters, () => new Counter({ total: 0 }));
    return entities;
  };
  const nodes = await cluster.start("a", "b", "c");
  const all = await cluster.run(Promise.all(nodes.map(open)));
  const keys = ["ada", "bob", "cy", "dan", "eve"];
  const round = async (entities: Entities[], expected: number) => {
    for (const key of keys) {
      const answers = Promise.all(entities.map((one) => one.at(Counters, key).send(add(1))));
      assertEquals(Math.max(...await cluster.run(answers)), expected, key);
    }
  };
  await round(all, 3);
  await cluster.run(nodes[2]!.leave());
  await round(all.slice(0, 2), 5);
  cluster.hosts.kill("b");
  await round(all.slice(0, 1), 6);
});
