import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { at, delay, Jobs, live } from "../jobs.ts";

test("thousands of parallel steps are started together and stored in few commits", async () => {
  const store = new MemoryStore({ forgets: false });
  await live(async (count, { step }) => {
    const all = await Promise.all(Array.from({ length: count as number }, (_, n) => step("row", () => n)));
    return all.reduce((sum, n) => sum + n, 0);
  }, async (job, _, entities) => {
    let commits = 0;
    const events = entities.events;
    const counting = (async () => {
      for await (const { kind } of events) if (kind === "committed") commits++;
    })();
    await job.start(5_000);
    assertEquals(await job.result(), 12_497_500);
    assertEquals((await job.status()).done, 5_000);
    await entities.close();
    await counting;
    assert(commits < 500, `${commits} commits`);
  }, { store });
});

test("a wide fan-out leaves room for other workflows", async () => {
  const clock = new ManualClock();
  await live(
    (length, { step }) =>
      Promise.all(Array.from({ length: length as number }, () => step("a", () => delay(clock, 1_000)))),
    async (job, _, entities) => {
      await job.start(200);
      await clock.advance(500);
      await at(entities, "small").start(1);
      await clock.advance(2_000);
      assertEquals((await at(entities, "small").status()).kind, "done");
    },
    { clock, store: new MemoryStore({ forgets: false }), options: { maxSteps: 5 } },
  );
});

test("starting more parallel steps than a history can store holds the workflow, and the error names the limit", async () => {
  const name = "x".repeat(10_000);
  await live(
    (_, { step }) => Promise.all(Array.from({ length: 2_000 }, (_, n) => step(`${n}${name}`, () => {}))),
    async (job, clock) => {
      await job.start(1);
      await clock.settle();
      assertStringIncludes((await job.status()).error!, "2000 steps and waits at once, which take more than the limit");
    },
  );
});

test("parallel children whose encoded inputs exceed the history's size limit hold the workflow", async () => {
  const input = '"'.repeat(250_000);
  await live(
    (_, { call }) => Promise.all(Array.from({ length: 20 }, (_, n) => call(Jobs, `${n}`, input))),
    async (job, clock) => {
      await job.start(1);
      await clock.settle();
      assertStringIncludes((await job.status()).error!, "20 steps and waits at once");
    },
  );
});

test("a workflow that has asked for too many steps keeps none of them, and a cancel undoes its earlier ones", async () => {
  const [name, log] = ["x".repeat(1_000_000), [] as string[]];
  await live(async (_, { step }) => {
    await step("first", () => {}, { undo: () => log.push("undone") });
    await Promise.all(Array.from({ length: 100_000 }, () => step(name, () => void log.push("ran"))));
  }, async (job, clock) => {
    await job.start(1);
    await clock.settle();
    assertStringIncludes((await job.status()).error!, "100000 steps and waits at once");
    await job.cancel();
    await clock.settle();
    assertEquals([(await job.status()).kind, log], ["undone", ["undone"]]);
  });
});
