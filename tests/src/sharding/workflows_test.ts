import { assertEquals } from "@std/assert";
import { type Entities, type Workflow, workflow } from "../../../src/durable/mod.ts";
import { Nodes } from "./nodes.ts";

const Trips: Workflow<string, string> = workflow<string, string>("trip");

Deno.test("a workflow runs on a hosting node, moves when that node closes, and is reachable from all nodes", async () => {
  await using nodes = new Nodes();
  const steps: string[] = [];
  const open = (entities: Entities, id: string) =>
    entities.host(Trips, async (name, { step, sleep }) => {
      await step("first", () => void steps.push(`${name} first ${id}`));
      await sleep(10_000);
      return await step("second", () => `${name} ended on ${id}`);
    });
  const web = await nodes.start("web", () => {});
  const [a] = [await nodes.start("a", open), await nodes.start("b", open)];
  const keys = Array.from({ length: 20 }, (_, n) => `trip ${n}`);
  await nodes.run(Promise.all(keys.map((key) => web.at(Trips, key).start(key))));
  const results = keys.map((key) => web.at(Trips, key).result());
  await nodes.clock.advance(1_000);
  assertEquals(steps.length, 20);
  assertEquals((await nodes.run(web.at(Trips, keys[0]!).status())).kind, "running");
  await nodes.run(a.close());
  assertEquals(await nodes.run(Promise.all(results)), keys.map((key) => `${key} ended on b`));
});

Deno.test("children run on other nodes, and each runs once when one of those is killed", async () => {
  await using nodes = new Nodes();
  const ended: string[] = [];
  const open = (entities: Entities) =>
    entities.host(Trips, async (name, { call, sleep, step }) => {
      await sleep(100);
      const parts = name.length === 3 ? [name] : [..."xyz"].map((leg) => call(Trips, name + leg, name + leg));
      const route = (await Promise.all(parts)).join();
      await step("end", ({ idempotencyKey }) => void ended.push(idempotencyKey));
      return route;
    });
  const a = await nodes.start("a", open);
  await nodes.start("b", open);
  await nodes.run(a.at(Trips, "t").start("t"));
  await nodes.clock.advance(210);
  // A kill may repeat a step that is in flight, so this one comes while the last children still sleep.
  assertEquals(ended, []);
  nodes.network.kill("b");
  nodes.stop("b");
  await nodes.clock.advance(20_000);
  assertEquals(await nodes.run(a.at(Trips, "t").result()), "txx,txy,txz,tyx,tyy,tyz,tzx,tzy,tzz");
  assertEquals({ attempts: ended.length, steps: new Set(ended).size }, { attempts: 13, steps: 13 });
});

Deno.test("a workflow that newer code has begun waits for a node with that code", async () => {
  await using nodes = new Nodes();
  const old = (entities: Entities) => entities.host(Trips, async (name, { step }) => await step("old", () => name));
  const newer = (entities: Entities) =>
    entities.host(Trips, async (name, { step, sleep }) => {
      await step("new", () => name);
      await sleep(5_000);
      return await step("newer", () => `${name}!`);
    }, { version: "1", older: { 0: async (name, { step }) => await step("old", () => name) } });
  const a = await nodes.start("a", newer);
  await nodes.run(a.at(Trips, "x").start("x"));
  const b = await nodes.start("b", old);
  // All shards go to the node with the older code.
  await nodes.run(a.close());
  await nodes.clock.advance(10_000);
  assertEquals((await nodes.run(b.at(Trips, "x").status())).kind, "held");
  const c = await nodes.start("c", newer);
  const closing = b.close();
  assertEquals(await nodes.run(c.at(Trips, "x").result()), "x!");
  await nodes.run(closing);
});
