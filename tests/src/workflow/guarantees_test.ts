// The guarantees of `examples/guide/concepts/guarantees.md` about workflows.

import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, ask, type Message, Rejection } from "../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  workflow,
  type WorkflowContext,
} from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { AuditedStore, killEverywhere } from "../../support/audited.ts";

const DAY = 86_400_000;

class Counter extends DurableMethodActor<{ total: number }> {
  add({ n }: { n: number }): number {
    return this.state.total += n;
  }
}
const Counters = entity<Counter>("counter");

Deno.test("A workflow continues after a restart, its key starts no second one, and no stored step runs again.", async () => {
  const ran: string[] = [];
  const Orders = workflow("order", async (_: void, { step, sleep }) => {
    await step("charge", () => void ran.push("charge"));
    await sleep(90_000);
    await step("ship", () => void ran.push("ship"));
  });
  const [clock, store] = [new ManualClock(), new AuditedStore()];
  for (const isFirst of [true, false, false]) {
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store });
    entities.host(Orders);
    assertEquals(await entities.at(Orders, "17").start(), isFirst);
    await clock.advance(60_000);
  }
  assertEquals(ran, ["charge", "ship"]);
});

Deno.test("Through all tries of a step, its own `at` counts once and `entities.at` each time; then it is undone.", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock, onUnobservedFailure() {} });
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  const totals: number[][] = [];
  const Orders = workflow("order", (_: void, { step }) =>
    step("count", async ({ at }) => {
      totals.push([
        await ask(at(Counters, "own")).add({ n: 1 }),
        await ask(entities.at(Counters, "other")).add({ n: 1 }),
      ]);
      throw new Error("Down");
    }, { tries: 3, backoff: () => 2 * DAY }));
  entities.host(Counters, () => new Counter({ total: 0 }));
  entities.host(Orders);
  const order = entities.at(Orders, "17");
  await order.start();
  await clock.advance(5 * DAY);
  assertEquals(totals, [[1, 1], [1, 2], [1, 3]]);
  assertEquals((await order.status()).kind, "undone");
  await assertRejects(() => order.result(), Rejection, "failed 3 times");
});

for (const end of ["return", "rejection", "cancel", "terminate"] as const) {
  Deno.test(`A message that was accepted and not received is reported when the workflow ends (${end}).`, async () => {
    const Orders = workflow("order", async (_: void, { sleep }: WorkflowContext<void, Message & { type: "paid" }>) => {
      await sleep(1_000);
      if (end === "rejection") throw new Rejection("No");
    });
    const clock = new ManualClock();
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store: new AuditedStore() });
    const events = Array.fromAsync(entities.events);
    entities.host(Orders);
    const order = entities.at(Orders, "17");
    await order.start();
    await order.send({ type: "paid" });
    if (end === "cancel" || end === "terminate") await order[end]("Enough");
    await clock.advance(2_000);
    await entities.close();
    assertEquals((await events).filter(({ kind }) => kind === "delivery-failed").length, 1);
  });
}

Deno.test("A start that a handler requests takes effect once, wherever the process is killed.", async () => {
  const Orders = workflow(
    "order",
    (_: void, { step }) => step("count", ({ at }) => ask(at(Counters, "c")).add({ n: 1 })),
  );
  class Cart extends DurableMethodActor<object> {
    buy(_: object, ctx: DurableContextOf<Cart>): void {
      ctx.start(Orders, "17", undefined);
    }
  }
  const Carts = entity<Cart>("cart");
  await killEverywhere({
    run: async (entities) => {
      entities.host(Counters, () => new Counter({ total: 0 }));
      entities.host(Carts, () => new Cart({}));
      // Without `rerun`, a second start would go unnoticed.
      entities.host(Orders, { rerun: "wait" });
      await ask(entities.at(Carts, "ada", { idempotencyKey: "k" })).buy({});
      assertEquals(await entities.at(Orders, "17").result(), 1);
    },
  });
});
