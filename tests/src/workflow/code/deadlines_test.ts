// The timeout of a workflow or a call, beside retries and sleeps.

import { assertEquals } from "@std/assert";
import { workflow } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { type Code, delay, live, newWorld } from "../jobs.ts";

const MINUTE = 60_000;
const HOUR = 3_600_000;
const DAY = 86_400_000;
const Kids = workflow<unknown, unknown>("kid" as never);
const fail = (): never => {
  throw new Error("503");
};

test("a timeout of a call or a workflow ends the retries of a child, which is undone in order", async () => {
  for (const [ofCall, ofKind] of [[5_000, undefined], [undefined, 5_000]]) {
    const log: string[] = [];
    await live((_, { call }) => call(Kids, "k", 1, { timeout: ofCall }), async (job, clock, entities) => {
      entities.host(Kids, async (_, { step }) => {
        await step("first", () => 1, { undo: () => log.push("undo first") });
        await step("failing", fail, { backoff: () => DAY, undo: () => log.push("undo failing") });
      });
      await job.start(1);
      await clock.advance(6_000);
      assertEquals([(await job.status()).kind, log], ["undone", ["undo failing", "undo first"]]);
    }, { options: { timeout: ofKind } });
  }
});

test("a timeout lets the running try end, and begins no other", async () => {
  const [world, log] = [newWorld(), [] as string[]];
  const code: Code = (_, { step }) =>
    step("slow", async () => (await delay(world.clock, 9_000), log.push("try"), fail()), {
      undo: () => log.push("undo"),
    });
  await live(code, async (job, clock) => (await job.start(1), clock.advance(HOUR)), {
    ...world,
    options: { timeout: 5_000 },
  });
  assertEquals(log, ["try", "undo"]);
});

test("after downtime, a sleep that was due before the timeout ends first, but no step begins", async () => {
  for (const hasStep of [false, true]) {
    const world = { ...newWorld(), options: { timeout: 5_000 } };
    let ran = 0;
    const code: Code = async (_, { sleep, step }) => (await sleep(1_000), hasStep && step("late", () => ran++));
    await live(code, async (job, clock) => (await job.start(1), clock.advance(10)), world);
    await world.clock.advance(MINUTE);
    const { kind } = await live(code, async (job, clock) => (await clock.advance(10), job.status()), world);
    assertEquals([kind, ran], [hasStep ? "undone" : "done", 0]);
  }
});
