import { assert, assertEquals } from "@std/assert";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { type Code, live } from "../jobs.ts";
import { engineOf } from "../../durable/engines.ts";

test("the history of a workflow that has ended goes after thirty days, and its result stays", async () => {
  const world = { store: new AuditedStore(), clock: new ManualClock() };
  const code: Code = async (_, { step }) => await step("ship", () => "shipped");
  await live(code, async (job, clock) => {
    await job.start(1);
    await job.result();
    const events = async () => (await engineOf(world.store).eventsAfter("job/a", 0)).length;
    await clock.advance(29 * 86_400_000);
    assert(await events() > 0);
    await clock.advance(2 * 86_400_000);
    assertEquals(await events(), 0);
  }, world);
  await live(code, async (job) => {
    assertEquals([await job.result(), await job.status()], ["shipped", { kind: "done", done: 1, step: "ship" }]);
  }, world);
});
