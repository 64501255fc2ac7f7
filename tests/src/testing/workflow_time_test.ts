// Workflows under a ManualClock, as users test them.

import { assertEquals, assertLess, assertRejects } from "@std/assert";
import { SqliteStore } from "../../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";
import { inFolder } from "../../support/folder.ts";
import { test } from "../../support/pure.ts";
import { FaultyStore } from "../durable/faulty_store.ts";
import { at, type Code, Counters, live } from "../workflow/jobs.ts";
import { needs } from "../../support/permissions.ts";
import { heavyTest } from "../../support/long.ts";

needs("read", "write");

const DAY = 86_400_000;

/** Does a step, sleeps for as many days as its input says, and does another. */
const sleeper: Code = async (days, { step, sleep }) => {
  await step("first", ({ at }) => at(Counters, "a").send({ type: "add", n: 1 }));
  await sleep(Number(days) * DAY);
  return await step("second", ({ at }) => at(Counters, "a").send({ type: "add", n: 1 }));
};

heavyTest("ManualClock.settle() waits for a workflow of many steps", () =>
  live(async (_, { step }) => {
    for (let n = 0; n < 200; n++) await step("page", () => n);
  }, async (job, clock) => {
    await job.start(undefined);
    await clock.settle();
    const { kind, done } = await job.status();
    assertEquals([kind, done, clock.now()], ["done", 200, 0]);
  }));

test("ManualClock.runUntilIdle() waits for workflow sleeps but not for history retention", () =>
  live(sleeper, async (job, clock, entities) => {
    await job.start(0.5);
    await clock.runUntilIdle();
    assertEquals((await job.status()).kind, "done");
    assertLess(clock.now(), DAY);
    const long = at(entities, "long");
    await long.start(365);
    await assertRejects(() => clock.runUntilIdle(), Error, "Pass a larger maxMs");
    await clock.runUntilIdle({ maxMs: 366 * DAY });
    assertEquals((await long.status()).kind, "done");
  }));

test("ManualClock.runUntilIdle() ends with a store that answers in virtual time", async () => {
  const clock = new ManualClock();
  const store = new FaultyStore(new AuditedStore(), clock, new SeededRandom(1));
  await live(sleeper, async (job) => {
    const [result] = await Promise.all([job.start(0.5).then(() => job.result()), clock.runUntilIdle()]);
    assertEquals(result, 2);
  }, { store, clock });
});

Deno.test("ManualClock waits for a SqliteStore, so that no timeout passes during its I/O", () =>
  inFolder(async (folder) => {
    const clock = new ManualClock();
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await live(sleeper, async (job) => {
      await Promise.all([job.start(365), clock.advance(364 * DAY)]);
      assertEquals((await job.status()).done, 1);
    }, { store, clock });
    await live(sleeper, async (job) => {
      await clock.advance(DAY);
      assertEquals([(await job.status()).kind, await job.result()], ["done", 2]);
      await clock.runUntilIdle();
    }, { store, clock });
  }));
