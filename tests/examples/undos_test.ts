// The undos of the manual reverse only what has happened when their step is given up or skipped.

import { DatabaseSync } from "node:sqlite";
import { assertEquals, assertRejects } from "@std/assert";
import { ask, Rejection } from "../../mod.ts";
import { workflow } from "../../src/durable/mod.ts";
import { needs } from "../support/permissions.ts";
import { blockOf, type RecipeContext, recipeTest, type Untyped } from "./recipes.ts";

needs("read");

const MINUTE = 60_000;
const SILENT = { console: { log() {} } };

/** Runs the workflow "17", and gives up one of its steps, before or after the step's effect. A rerun succeeds. */
async function giveUp(
  { entities, clock }: RecipeContext,
  kind: Untyped,
  { step, input, hasEffect }: { step: string; input: unknown; hasEffect: boolean },
): Promise<Untyped> {
  let hasFailed = false;
  async function around(attempt: Untyped, run: () => Untyped): Promise<Untyped> {
    if (hasFailed || !attempt.step.endsWith(step)) return await run();
    hasFailed = true;
    if (hasEffect) await run();
    throw new Error("There is no reply");
  }
  entities.host(kind, { steps: { tries: 1, around } });
  const address: Untyped = entities.at(kind, "17");
  await address.start(input);
  await clock.advance(MINUTE);
  assertEquals({ hasFailed, status: (await address.status()).kind }, { hasFailed: true, status: "undone" });
  return address;
}

const ACTORS = [
  { page: "rules", names: "Stock, Stocks, Orders", key: "tea", step: "reserve", input: { count: 2 } },
  { page: "recipes/durable_actors", names: "Address, Addresses, SignUps", key: "a@b", step: "claim", input: "a@b" },
];

for (const hasEffect of [false, true]) {
  const moment = `is given up ${hasEffect ? "after" : "before"} its effect`;

  for (const { page, names, key, step, input } of ACTORS) {
    recipeTest(`${page}.md: "${step}" leaves nothing if it ${moment}, even if its call comes late`, async (context) => {
      const { entities, run } = context;
      const code = await blockOf(page, `.${step}({ id`, "await using");
      const [Actor, Actors, kind] = await run(code, `[${names}]`, SILENT);
      const initial = { cents: 0, left: 10, user: null };
      entities.host(Actors, () => new Actor({ ...initial }));
      const address = await giveUp(context, kind, { step, input, hasEffect });
      const late = { id: (await address.history()).entries[0].result, cents: 5, count: 2, user: "17" };
      const actor: Untyped = ask(entities.at(Actors, key) as Untyped);
      await assertRejects(() => actor[step](late), Rejection);
      assertEquals((await entities.inspect(Actors, key).state()).value ?? initial, initial);
      await address.rerun();
      await address.result();
    });
  }

  recipeTest(`the SQLite ledger is balanced if its step ${moment}`, async (context) => {
    const code = await blockOf("sql/transactions_on_sqlite", "function once", "await using");
    const [Payments, db] = await context.run(code, "[Payments, db]", { DatabaseSync });
    using _db = db;
    await giveUp(context, Payments, { step: "book", input: 900, hasEffect });
    const booked = db.prepare("select cents from ledger").all().map(({ cents }: Untyped) => cents);
    assertEquals(booked, hasEffect ? [900, -900] : []);
  });
}

recipeTest("a booking that is given up does not free the seat of another", async (context) => {
  const code = await blockOf("workflows/races_and_clean_up", "Bookings", "await using");
  const [Bookings, reserved] = await context.run(code, "[Bookings, reserved]");
  reserved.set("A1", "16");
  await giveUp(context, Bookings, { step: "reserve", input: ["A1"], hasEffect: false });
  assertEquals(reserved.get("A1"), "16");
});

recipeTest("a parcel's label is deleted although its step has no result", async (context) => {
  const code = await blockOf("workflows/child_workflows", "Parcels", "await using");
  const [Parcels, labels] = await context.run(code, "[Parcels, labels]");
  await giveUp(context, Parcels, { step: "label", input: "pen", hasEffect: true });
  assertEquals(labels.size, 0);
});

recipeTest("a charge whose replies are all lost is refunded by its id", async ({ run, clock }) => {
  const calls = new Set<string>();
  const code = `${await blockOf("workflows/workflows", "const Payments")} entities.host(Payments);`;
  const payment = await run(code, 'entities.at(Payments, "17")', {
    charge(id: string) {
      calls.add(`charge ${id}`);
      throw new Error("Gateway timeout");
    },
    refund: (id: string) => calls.add(`refund ${id}`),
  });
  await payment.start(900);
  await clock.advance(MINUTE);
  const id = (await payment.history()).entries[0].result;
  assertEquals([...calls], [`charge ${id}`, `refund ${id}`]);
});

recipeTest("the undo of a skipped transaction books nothing", async ({ run, clock }) => {
  const code = await blockOf("sql/transaction_steps", "const fake");
  const failing = `${code.replace("tx.push(cents)", "Promise.reject(new Error())")} entities.host(Payments);`;
  const [payment, ledger] = await run(failing, '[entities.at(Payments, "17"), ledger]');
  await payment.start(900);
  await clock.advance(500);
  await payment.skip("book");
  await assertRejects(() => payment.result(), Rejection, "Out of stock");
  assertEquals(ledger, []);
});

const FORKS = [
  { page: "workflows", kind: "Payments", input: 900, effects: "taken" },
  { page: "races_and_clean_up", kind: "Bookings", input: ["A1"], effects: "reserved" },
  { page: "races_and_clean_up", kind: "Reviews", input: undefined, effects: "taken" },
  { page: "child_workflows", kind: "Orders", input: ["pen"], effects: "labels", setup: "entities.host(Parcels);" },
];

for (const { page, kind, input, effects, setup = "" } of FORKS) {
  recipeTest(`${page}.md: a fork of ${kind} undoes the steps that it has copied`, async ({ run, entities, clock }) => {
    const taken = new Set<string>();
    const take = (id: string) => void taken.add(id);
    const free = (id: string) => taken.delete(id);
    const scope = { taken, charge: take, refund: free, lock: take, unlock: free, mail() {} };
    const block = await blockOf(`workflows/${page}`, `const ${kind}`, "await using");
    const [{ code }, left] = await run(block + setup, `[${kind}, ${effects}]`, scope);
    // A later step gives the fork a place to start from.
    const Longer = workflow("longer", async (_: void, ctx) => {
      await Promise.all([code(input, ctx), ctx.sleep(10).then(() => ctx.step("later", () => {})), ctx.sleep(MINUTE)]);
    });
    entities.host(Longer);
    const original = entities.at(Longer, "17");
    await original.start();
    await clock.advance(20);
    await original.terminate();
    await original.fork("17b", { from: "later" });
    await clock.advance(20);
    assertEquals(left.size, 1);

    const fork = entities.at(Longer, "17b");
    await fork.cancel();
    await clock.advance(MINUTE);
    assertEquals({ status: (await fork.status()).kind, left: left.size }, { status: "undone", left: 0 });
  });
}
