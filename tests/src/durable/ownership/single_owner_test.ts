// Durable actors on several nodes, in virtual time.

import { assertEquals } from "@std/assert";
import type { Message } from "../../../../mod.ts";
import { DurableActor, type Entities, type Entity, entity } from "../../../../src/durable/mod.ts";
import { Nodes } from "../../sharding/nodes.ts";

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
const host = (entities: Entities) => entities.host(Counters, () => new Counter({ total: 0 }));

Deno.test("all nodes reach the same actor instance for a key", async () => {
  await using nodes = new Nodes();
  const [a, b, c] = [await nodes.start("a", host), await nodes.start("b", host), await nodes.start("c", host)];
  await nodes.clock.advance(2_000);
  for (const key of ["ada", "bob", "cy", "dan"]) {
    const answers = Promise.all([a, b, c, a].map((entities) => entities.at(Counters, key).send(add(1))));
    assertEquals((await nodes.run(answers)).sort(), [1, 2, 3, 4], key);
  }
});

Deno.test("two separate clusters that share one store are reported", async () => {
  await using nodes = new Nodes();
  await nodes.start("a", host);
  await using others = new Nodes(nodes.store, nodes.clock);
  await others.start("x", host);
  await nodes.clock.advance(20_000);
  const told = nodes.events.get("a")!.filter(({ kind }) => kind === "strangers");
  assertEquals(told, [{ kind: "strangers", nodes: ["x"] }]);
});
