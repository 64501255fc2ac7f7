// The entry point for actors by key, alone and beside the `Entities` of durable actors.

import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ActorSystem, ask, MailboxClosedError, MethodActor, SystemClosedError } from "../../../../mod.ts";
import { Entities as DurableEntities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { Entities, entity } from "../../../../src/entities/keyed/mod.ts";
import { feedsOf } from "../../../../src/entities/spi.ts";
import { serveObserver } from "../../../../src/observer/mod.ts";
import { gateway } from "../../../../src/web/mod.ts";
import { Cluster } from "../../../support/cluster_nodes.ts";

class Cart extends MethodActor {
  readonly items: string[];

  constructor(items: string[] = []) {
    super();
    this.items = items;
  }

  add({ item }: { item: string }): number {
    return this.items.push(item);
  }
}
const Carts = entity<Cart>("cart");

function hostCarts(entities: Entities): void {
  entities.hostInMemory(Carts, (_, items?: string[]) => new Cart(items), { handover: ({ items }) => items });
}

Deno.test("open() runs actors by key in a system of its own, which close() shuts down", async () => {
  const entities = await Entities.open();
  hostCarts(entities);
  const cart = ask(entities.at(Carts, "ada"));
  assertEquals([await cart.add({ item: "tea" }), await cart.add({ item: "milk" })], [1, 2]);
  assertEquals(await Array.fromAsync(entities.keys(Carts)), ["ada"]);
  assertEquals(await entities.locate(Carts, "ada"), { key: "ada", node: undefined });
  await entities.close();
  await assertRejects(() => cart.add({ item: "jam" }), MailboxClosedError);
  assertThrows(() => entities.system.spawn(() => new Cart()), SystemClosedError);
});

Deno.test("close() leaves a system that was passed in running", async () => {
  await using system = new ActorSystem();
  await (await Entities.open(system)).close();
  assertEquals(await ask(system.spawn(() => new Cart())).add({ item: "tea" }), 1);
});

Deno.test("open() names the other entry point if it gets a path or a store", async () => {
  await using system = new ActorSystem();
  const store = new MemoryStore();
  for (const args of [["app.db"], [undefined], [system, { store }]]) {
    await assertRejects(() => Entities.open(...args as [never]), TypeError, "@cinema/cinema/durable");
  }
});

Deno.test("a workflow, a gateway and the observer name the other entry point", async () => {
  await using entities = await Entities.open();
  const other = "@cinema/cinema/durable";
  assertThrows(() => entities.at(workflow("order") as never, "17"), TypeError, other);
  assertThrows(() => gateway(entities as never, {} as never), TypeError, other);
  await assertRejects(() => serveObserver(entities as never), TypeError, other);
});

Deno.test("nodes of both entry points share a kind, and a live query of a keyed node's actor says what to import", async () => {
  await using cluster = new Cluster();
  const [a, b] = await cluster.start("a", "b");
  const keyed = await cluster.run(Entities.open(cluster.system, { node: a }));
  const durable = await cluster.run(DurableEntities.open(cluster.system, { node: b }));
  assert(durable instanceof Entities);
  hostCarts(keyed);
  assertEquals(await cluster.run(ask(durable.at(Carts, "ada")).add({ item: "tea" })), 1);
  const query = feedsOf(durable).query(Carts, "ada", { type: "add" });
  await assertRejects(() => cluster.run(query), Error, "@cinema/cinema/durable");

  hostCarts(durable);
  await cluster.clock.advance(5_000);
  await cluster.run(keyed.close());
  assertEquals(await cluster.run(ask(durable.at(Carts, "ada")).add({ item: "milk" })), 2);
  await cluster.run(durable.close());
});
