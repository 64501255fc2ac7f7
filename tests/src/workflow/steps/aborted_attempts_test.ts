// Messages that a step sends and does not await.

import { assertEquals } from "@std/assert";
import type { UnobservedFailure } from "../../../../mod.ts";
import { SqliteStore, type StepContext } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Counters, delay, type Job, live } from "../jobs.ts";

needs("read", "write");

const ADD = { type: "add", n: 1 } as const;
const NOTE = { type: "note", text: "hello" } as const;
const fail = (): never => {
  throw new Error("The service is down");
};
const start = (job: Job, clock: ManualClock) => job.start(1).then(() => clock.settle());

Deno.test("a message that a retried step does not await is handled once, also after a restart", () =>
  inFolder(async (folder) => {
    for (const method of ["doSend", "trySend", "send"] as const) {
      let tries = 0;
      const code: Code = (_, { step }) =>
        step("count", ({ at }) => {
          at(Counters, "a")[method](ADD);
          if (++tries === 1) fail();
        });
      // Its reads take long enough for the step to end first.
      await using store = await SqliteStore.open(`${folder}/${method}.db`, { durability: "crash" });
      const world = { store, clock: new ManualClock() };
      await live(code, start, world);
      await live(code, async (job, clock, entities) => {
        await clock.advance(60_000);
        const total = await entities.at(Counters, "a").send({ type: "read" });
        assertEquals([method, (await job.status()).kind, tries, total], [method, "done", 2, 1]);
      }, world);
    }
  }));

test("a message that follows a read is delivered, even if its attempt ends at once", async () => {
  for (const [method, failures] of [["send", 2], ["send", 0], ["doSend", 0]] as const) {
    let tries = 0;
    await live((_, { step }) =>
      step("count", async ({ at }) => {
        await at(Counters, "a").send({ type: "read" });
        at(Counters, "b")[method](ADD);
        if (++tries <= failures) fail();
      }), async (job, clock, entities) => {
      await job.start(1);
      await clock.advance(60_000);
      assertEquals([(await job.status()).kind, await entities.at(Counters, "b").send({ type: "read" })], ["done", 1]);
    });
  }
});

test("an unawaited message from a step that the library rejects is reported, and does not crash the process", async () => {
  const [clock, failures] = [new ManualClock(), [] as UnobservedFailure[]];
  let calls: (ctx: StepContext) => Promise<unknown>[];
  const code: Code = async (_, { step }) => {
    await step("careless", (ctx) => calls(ctx).forEach((call) => call.then(String)));
    await step("slow", ({ signal }) => {
      delay(clock, 20).then(() => signal.throwIfAborted());
      return delay(clock, 10_000_000);
    }, { timeout: 10, tries: 1 }).catch(String);
  };
  await live(code, async (job, _, entities) => {
    calls = (ctx) => [
      delay(clock, 10).then(() => ctx.at(Counters, "a").doSend(ADD)),
      ctx.at(Counters, "a").send({ type: "add", n: NaN }),
      entities.at(Counters, "a").send({ type: "unknown" } as never),
      at(entities, "unborn").send(NOTE),
    ];
    await job.start(1);
    await clock.advance(60_000);
    assertEquals((await job.status()).kind, "done");
  }, { clock, failures });
  assertEquals(failures.filter(({ error }) => `${error}`.includes("has not awaited a message")).length, 4);
});
