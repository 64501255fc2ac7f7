// Common mistakes in a workflow lead to their fix.

import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ask, type Entities, Rejection, type StepContext, tell, workflow } from "../../../../src/durable/mod.ts";
import { hostTea, logOf, script, Stocks } from "../../durable/stock.ts";

Deno.test("a plain Error between steps holds the workflow, and the log suggests Rejection", async () => {
  const Orders = workflow("order", (_: void): Promise<void> => Promise.reject(new Error("Sold out")));
  const log = await logOf((entities) => (entities.host(Orders), entities.at(Orders, "1").start()));
  assertMatch(log, /held.*Sold out.*Rejection/);
});

Deno.test("a step that changes an actor through entities.at without a key is warned of once", async () => {
  const logOfStep = (run: (entities: Entities, ctx: StepContext) => Promise<unknown>) =>
    logOf(async (entities) => {
      const Orders = workflow("order", (_: void, { step }) => step("reserve", (ctx) => run(entities, ctx)));
      hostTea(entities);
      entities.host(Orders);
      for (const key of ["1", "2"]) await entities.at(Orders, key).start();
    });
  for (const send of [ask, tell] as (typeof ask)[]) {
    const log = await logOfStep((entities) => send(entities.at(Stocks, "tea")).take());
    assertMatch(log, /^warn repeatable-change: The step "reserve" has changed \/stock\/tea with "take".*$/);
  }
  const quiet = await logOfStep(async (entities, { at, idempotencyKey }) => {
    const tea = ask(entities.at(Stocks, "tea"));
    await tea.left();
    await assertRejects(() => tea.refuse(), Rejection);
    await ask(entities.at(Stocks, "tea", { idempotencyKey })).take();
    // What an actor sends is not sent by the step that has called it.
    script.inHandler = () => tea.take();
    await ask(at(Stocks, "pot")).run();
  });
  assertEquals(quiet, "");
});
