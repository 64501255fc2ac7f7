import { assertEquals } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { respond } from "../../../examples/sharding/api.ts";
import { hostShop } from "../../../examples/sharding/shop.ts";
import { ActorSystem } from "../../../mod.ts";
import { Entities } from "../../../src/durable/mod.ts";
import { test } from "../../support/pure.ts";

/** Starts two nodes of the shop, and returns a function that sends a request to the first. */
async function startShop(sim: Simulation) {
  const start = (id: string) =>
    sim.start(id, async (process) => {
      const node = new ClusterNode(id, process.addr, process);
      await node.join(["one:7000"]);
      const entities = await Entities.open(new ActorSystem({ ...process, askTimeout: 500 }), { node });
      hostShop(entities, id);
      return entities;
    });
  const entities = await start("one");
  await start("two");
  await sim.advance(1_000);
  return async (path: string, method = "GET") => {
    const response = await sim.run(respond(entities, new Request(`http://shop.example${path}`, { method })));
    return { status: response.status, body: await response.json() };
  };
}

test("/open-carts lists the carts of all nodes in pages", async () => {
  const request = await startShop(new Simulation({ seed: 1 }));
  const carts = [];
  for (let n = 100; n < 210; n++) {
    carts.push({ user: `${n}`, node: (await request(`/carts/${n}/tea`, "POST")).body.node });
  }
  assertEquals(await request("/open-carts"), { status: 200, body: carts.slice(0, 100) });
  assertEquals(await request("/open-carts?after=199"), { status: 200, body: carts.slice(100) });
});

test("/open-carts/USER answers 404 for an unknown cart, and does not create it", async () => {
  const request = await startShop(new Simulation({ seed: 1 }));
  const cart = { user: "ada", node: (await request("/carts/ada/tea", "POST")).body.node };
  assertEquals(await request("/open-carts/ada"), { status: 200, body: cart });
  assertEquals(await request("/open-carts/adda"), { status: 404, body: { error: "No such cart" } });
  assertEquals((await request("/open-carts")).body, [cart]);
});

test("/open-carts answers 503 while a node is silent", async () => {
  const sim = new Simulation({ seed: 1 });
  const request = await startShop(sim);
  const { warn } = console;
  using _ = { [Symbol.dispose]: () => void Object.assign(console, { warn }) };
  console.warn = () => {};
  sim.pause("two", 1_000);
  assertEquals(await request("/open-carts"), { status: 503, body: { error: "Try again" } });
});
