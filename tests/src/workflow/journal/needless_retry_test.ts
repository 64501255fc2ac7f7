import { ActorSystem } from "@cinema/cinema";
import { Entities, workflow } from "@cinema/cinema/durable";
import { ManualClock } from "@cinema/cinema/testing";
import { assertEquals } from "@std/assert";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";

const HOUR_MS = 3_600_000;

const Orders = workflow("order", async (_: void, { step, sleep }) => {
  await step("charge", ({ attempt }) => attempt === 1 ? Promise.reject(new Error("503")) : "paid", {
    backoff: () => HOUR_MS,
  });
  await sleep(HOUR_MS);
});

Deno.test("retry() returns true while a step is failing, and false once that step has succeeded", async () => {
  using _log = recordLog();
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  entities.host(Orders);
  const order = entities.at(Orders, "o");
  await order.start();
  await clock.advance(1_000);
  assertEquals(await order.retry(), true);
  await clock.advance(1_000);
  assertEquals((await order.status()).waits, "sleep");
  assertEquals(await order.retry(), false);
});
