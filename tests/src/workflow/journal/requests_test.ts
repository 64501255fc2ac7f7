// Requests of an operator that change nothing.

import { assertEquals } from "@std/assert";
import { test } from "../../../support/pure.ts";
import { live } from "../jobs.ts";

const DAY = 86_400_000;

test("a retry() that changes nothing emits no repaired event", async () => {
  await live((_, { sleep }) => sleep(DAY), async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(1);
    const actions: string[] = [];
    (async () => {
      for await (const event of entities.events) if (event.kind === "repaired") actions.push(event.action);
    })();
    await job.retry();
    await job.pause();
    await clock.advance(1);
    assertEquals(actions, ["pause"]);
  });
});
