// Durable actors on several nodes, in virtual time.

import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, MailboxClosedError, type Message } from "../../../../mod.ts";
import { DurableActor, Entities, type Entity, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";
import { Nodes } from "./nodes.ts";
import { onlyShared, sharedStoreOf } from "../engines.ts";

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

Deno.test("each node reaches the one actor of a key", async () => {
  await using nodes = new Nodes();
  const [a, b, c] = [await nodes.start("a", host), await nodes.start("b", host), await nodes.start("c", host)];
  await nodes.clock.advance(2_000);
  for (const key of ["ada", "bob", "cy", "dan"]) {
    const answers = Promise.all([a, b, c, a].map((entities) => entities.at(Counters, key).send(add(1))));
    assertEquals((await nodes.run(answers)).sort(), [1, 2, 3, 4], key);
  }
});

Deno.test("without a cluster the last process has the store, and the one before ends", async () => {
  const clock = new ManualClock(1_000);
  const store = onlyShared(sharedStoreOf(new MemoryStore(), clock));
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const open = async () => {
    const entities = await Entities.open(system, { store });
    host(entities);
    return entities;
  };
  const first = await open();
  const events = first.events.getReader();
  assertEquals(await first.at(Counters, "ada").send(add(1)), 1);
  const second = await open();
  assertEquals(await second.at(Counters, "ada").send(add(1)), 2);
  await assertRejects(() => first.at(Counters, "ada").send(add(1)), MailboxClosedError, "the entities are closed");
  assertEquals(await second.at(Counters, "ada").send(add(1)), 3);
  await Promise.all([first.close(), second.close()]);
  const kinds: string[] = [];
  for (let next = await events.read(); !next.done; next = await events.read()) kinds.push(next.value.kind);
  assertEquals(kinds.filter((kind) => kind === "shard-taken" || kind === "closed"), ["shard-taken", "closed"]);
});

Deno.test("without a cluster an idle process does not take the store back from its successor", async () => {
  const clock = new ManualClock(1_000);
  const store = onlyShared(sharedStoreOf(new MemoryStore({ shards: 4 }), clock));
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using first = await Entities.open(system, { store });
  host(first);
  await clock.advance(2_000);
  await using second = await Entities.open(system, { store });
  host(second);
  assertEquals(await second.at(Counters, "ada").send(add(1)), 1);
  await clock.advance(10_000);
  assertEquals(await second.at(Counters, "ada").send(add(1)), 2);
});

Deno.test("two clusters that use one store are told of, since they do not reach each other's actors", async () => {
  await using nodes = new Nodes();
  await nodes.start("a", host);
  await using others = new Nodes(nodes.store, nodes.clock);
  await others.start("x", host);
  await nodes.clock.advance(20_000);
  const told = nodes.events.get("a")!.filter(({ kind }) => kind === "strangers");
  assertEquals(told, [{ kind: "strangers", nodes: ["x"] }]);
});
