import { assert, assertEquals, assertRejects } from "@std/assert";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";
import { live } from "../jobs.ts";

const newWorld = () => ({ store: new FaultyStore(new MemoryStore({ forgets: false })), clock: new ManualClock() });

for (const pauseMs of [1, 5_000]) {
  test(`a start() whose commit failed does not affect another start() ${pauseMs} ms later`, async () => {
    const world = newWorld();
    await live((input, { step }) => step(`pay ${input}`, () => input), async (job, clock) => {
      world.store.fault = () => "full";
      await assertRejects(() => job.start("refused"));
      await clock.advance(1);
      world.store.fault = () => undefined;
      await clock.advance(pauseMs);
      assert(await job.start("stored"));
      const result = job.result({ timeout: 5_000 }).catch(String);
      await clock.advance(5_000);
      assertEquals(await result, "stored");
    }, world);
  });
}
