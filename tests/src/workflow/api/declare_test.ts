// Kinds of workflow that are declared with their code.

import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ActorSystem, Rejection } from "../../../../mod.ts";
import { Entities, workflow } from "../../../../src/durable/mod.ts";
import { checkHistories } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { newWorld } from "../jobs.ts";

async function open({ store, clock }: ReturnType<typeof newWorld>) {
  const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store });
  return { entities, [Symbol.asyncDispose]: () => entities.close().then(() => system[Symbol.asyncDispose]()) };
}

test("a workflow declared with its code is strict, and a caller needs only its name", async () => {
  const [world, effects] = [newWorld(), [] as string[]];
  const Rentals = workflow("rental", async (_, { shield, sleep, step }) => {
    try {
      await sleep(60_000);
    } finally {
      await shield(() => step("shielded", () => void effects.push("shielded")));
      await step("bare", () => void effects.push("bare"));
    }
  });
  await using node = await open(world);
  node.entities.host(Rentals);
  const rental = node.entities.at(workflow<void>("rental"), "1");
  await rental.start();
  await world.clock.advance(10);
  await rental.cancel("Returned");
  await assertRejects(() => rental.result(), Rejection, "Returned");
  assertEquals(effects, ["shielded"]);
});

test("a declared workflow calls its own kind", async () => {
  const Trees = workflow("tree", async (depth: number, { call, key }): Promise<number> => {
    return depth === 0 ? 0 : 1 + await call(Trees, `${key}.0`, depth - 1);
  });
  await using node = await open(newWorld());
  node.entities.host(Trees);
  await node.entities.at(Trees, "root").start(3);
  assertEquals(await node.entities.at(Trees, "root").result(), 3);
});

test("versions, queues, tags and checkHistories take a declared workflow", async () => {
  const world = newWorld();
  const May = workflow("order", (_: string, { sleep }) => sleep(1_000).then(() => "may"));
  const June = workflow("order", (_: string, { step }) => step("ship", () => "june"));
  {
    await using node = await open(world);
    node.entities.host(May, { queue: { limit: 1 }, tags: (customer) => ({ customer }) });
    for (const key of ["1", "2"]) await node.entities.at(May, key).start("ada");
    await world.clock.advance(10);
    const { waits, tags } = await node.entities.at(May, "2").status();
    assertEquals([waits, tags], ["queue", { customer: "ada" }]);
  }
  const options = { version: "june", older: { 0: May.code } };
  assertEquals((await checkHistories(world.store, June)).map(({ key }) => key), ["1"]);
  assertEquals(await checkHistories(world.store, June, options), []);
  await using node = await open(world);
  node.entities.host(June, options);
  await node.entities.at(June, "3").start("bob");
  await world.clock.advance(5_000);
  assertEquals(
    [await node.entities.at(June, "1").result(), await node.entities.at(June, "3").result()],
    ["may", "june"],
  );
});

test("host() throws if workflow code is missing, given twice, or given strict: false", async () => {
  const Orders = workflow("order", (_, { sleep }) => sleep(1));
  await using node = await open(newWorld());
  const { entities } = node;
  assertThrows(() => entities.host(workflow<void>("order") as never), TypeError, "without its code");
  assertThrows(() => entities.host(Orders, Orders.code), TypeError, "declared with its own");
  assertThrows(() => entities.host(Orders, { strict: false as never }), TypeError, "remove it");
  assertThrows(() => entities.host(workflow<void>("order"), Orders.code, { strict: false }), TypeError, "remove it");
});
