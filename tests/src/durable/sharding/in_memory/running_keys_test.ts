// `entities.running`: which keys of an in-memory kind run in the cluster. In virtual time.

import { assertEquals, assertRejects } from "@std/assert";
import { AskTimeoutError } from "../../../../../mod.ts";
import { Entities, type KeysOptions, workflow } from "../../../../../src/durable/mod.ts";
import { test } from "../../../../support/pure.ts";
import { type Fleet, HANDOVER, KEYS, Lists, type Member, testBoth, testWithoutStore } from "../exclusive/fleet.ts";

function list({ sim }: Fleet, { entities }: Member, options?: KeysOptions): Promise<string[]> {
  return sim.run(Array.fromAsync(entities.running(Lists, options), ({ key }) => key));
}

testBoth("a node that hosts nothing finds each key and its node, and starts none", async (fleet) => {
  await fleet.start("one", {});
  await fleet.start("two", {});
  const web = await fleet.start("web");
  await fleet.sim.advance(6_000);
  await fleet.add(web, "x");
  const expected = KEYS.map((key) => ({ key, node: fleet.lives.find((life) => life.key === key)!.node }));
  assertEquals(await fleet.sim.run(Array.fromAsync(web.entities.running(Lists))), expected);
  assertEquals(await list(fleet, web, { after: "b", limit: 3 }), ["c", "d", "e"]);
  assertEquals(await list(fleet, web, { prefix: "c" }), ["c"]);
  assertEquals(await fleet.sim.run(web.entities.locate(Lists, "a")), expected[0]);
  assertEquals(await fleet.sim.run(web.entities.locate(Lists, "mistyped")), undefined);
  assertEquals(fleet.lives.length, KEYS.length);
});

testBoth("a key is found while its previous actor still stops on a closing node", async (fleet) => {
  const old = await fleet.start("old", { ...HANDOVER, stopMs: 2_000 });
  await fleet.add(old, "x");
  const next = await fleet.start("next", HANDOVER);
  await fleet.sim.advance(200);
  const closed = old.entities.close();
  for (let round = 0; round < 10; round++) {
    assertEquals(await list(fleet, next), KEYS);
    assertEquals((await fleet.sim.run(next.entities.locate(Lists, "a")))?.key, "a");
    await fleet.sim.advance(300);
  }
  await fleet.sim.run(closed);
});

testWithoutStore("long keys are listed in order across pages", async (fleet) => {
  const one = await fleet.start("one", {});
  await fleet.start("two", {});
  await fleet.sim.advance(1_000);
  const keys = Array.from({ length: 600 }, (_, n) => `${n}`.padEnd(1_000, ".")).sort();
  await fleet.add(one, "x", keys);
  assertEquals(await list(fleet, one), keys);
  assertEquals(await list(fleet, one, { limit: 400 }), keys.slice(0, 400));
});

testBoth("a silent host fails a listing, and is named", async (fleet) => {
  const one = await fleet.start("one", {});
  await fleet.start("two", {});
  await fleet.sim.advance(6_000);
  await fleet.add(one, "x");
  fleet.sim.pause("two", 1_000);
  const listing = Array.fromAsync(one.entities.running(Lists, { timeout: 300 }));
  await assertRejects(() => fleet.sim.run(listing), AskTimeoutError, "the node two does not answer");
});

test("a workflow, a kind that is not hosted, and a key that is no string are refused", async () => {
  await using entities = await Entities.open();
  const Orders = workflow("order", () => Promise.resolve());
  entities.host(Orders);
  await assertRejects(() => entities.locate(Orders, "1"), TypeError, "list() for workflows");
  await assertRejects(() => entities.running(Lists).next(), TypeError, "not hosted with hostInMemory");
  await assertRejects(() => entities.locate(Lists, null as never), TypeError, "A key must be");
});
