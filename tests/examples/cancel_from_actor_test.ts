// The manual's order, which cancels its shipment with `ctx.cancel`.

import { assertEquals } from "@std/assert";
import { ask } from "../../mod.ts";
import { entity } from "../../src/durable/mod.ts";
import { needs } from "../support/permissions.ts";
import { edited } from "./edited.ts";
import { blockOf, type RecipeContext, recipeTest, type Untyped } from "./recipes.ts";

needs("read");

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

/** Hosts the manual's code, whose shipment first gets a step with the undo `unpack`. */
async function openOrder({ entities, run }: RecipeContext, unpack: () => void = () => {}) {
  const code = edited(await blockOf("durable_actors/timers_and_tells", "ctx.cancel("), {
    "{ sleep }) => sleep(3_600_000)":
      '{ sleep, step }) => step("pack", () => {}, { undo: unpack }).then(() => sleep(3_600_000))',
  });
  const { Order, Shipments } = await run(code, "{ Order, Shipments }", { unpack });
  const Orders: Untyped = entity("order" as never);
  entities.host(Shipments);
  entities.host(Orders, (() => new Order({ shipment: null, status: "New" })) as Untyped);
  return {
    order: ask(entities.at(Orders, "17") as Untyped) as Untyped,
    status: async () => (await entities.inspect(Orders, "17").state() as Untyped).value.status,
  };
}

recipeTest("an order that is cancelled twice undoes its shipment once", async (context) => {
  let undos = 0;
  const { order, status } = await openOrder(context, () => void undos++);
  await order.ship();
  await context.clock.advance(MINUTE);
  await Promise.all([order.cancel(), order.cancel()]);
  await context.clock.advance(2 * HOUR);
  assertEquals({ status: await status(), undos }, { status: "Withdrawn", undos: 1 });
});

recipeTest("an order can be cancelled before its shipment has begun", async (context) => {
  const { order, status } = await openOrder(context);
  await Promise.all([order.ship(), order.cancel()]);
  await context.clock.advance(2 * HOUR);
  assertEquals(await status(), "Withdrawn");
});

recipeTest("an order whose cancellation comes too late stays shipped", async (context) => {
  const { order, status } = await openOrder(context);
  await order.ship();
  await context.clock.advance(2 * HOUR);
  await order.cancel();
  await context.clock.advance(MINUTE);
  assertEquals(await status(), "Shipped");
});

recipeTest("an order is not reported as cancelled while its undo fails", async (context) => {
  const { order, status } = await openOrder(context, () => {
    if (context.clock.now() < 10 * MINUTE) throw new Error("503");
  });
  await order.ship();
  await context.clock.advance(MINUTE);
  await order.cancel();
  await context.clock.advance(5 * MINUTE);
  assertEquals(await status(), "New");
  await context.clock.advance(10 * MINUTE);
  assertEquals(await status(), "Withdrawn");
});
