// Waits and undos that a deployment has changed.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import type { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { type Code, type Job, Jobs, live, newWorld, outcomeOf } from "../jobs.ts";

const NOTE = { type: "note", text: "hello" } as const;
const fail = (): never => {
  throw new Error("The service is down");
};
const start = (job: Job, clock: ManualClock) => job.start(1).then(() => clock.settle());

const impatient: Code = (_, { receive }) => receive("note", { timeout: 1_000 });

test("a pending receive follows a deployment that removes or extends its timeout", async () => {
  for (const [timeout, result] of [[Infinity, NOTE], [9_000, NOTE], [4_000, undefined]] as const) {
    const world = newWorld();
    const code: Code = (_, { receive }) => receive("note", { timeout });
    await live(impatient, start, world);
    await live(code, (_, clock) => clock.advance(3_000), world);
    await live(code, async (job, clock) => {
      assertEquals((await job.status()).kind, "running");
      await clock.advance(2_000);
      await job.send(NOTE).catch(String);
      assertEquals(await job.result(), result);
    }, world);
  }
});

test("removing the timeout of a receive() that has already timed out holds the workflow", async () => {
  const code = (timeout: number): Code => async (_, { receive, sleep }) => {
    await receive("note", { timeout });
    await sleep(10_000);
  };
  const world = newWorld();
  await live(code(1_000), (job, clock) => job.start(1).then(() => clock.advance(2_000)), world);
  await live(code(Infinity), async (job, clock) => {
    await clock.advance(60_000);
    assertStringIncludes((await job.status()).error!, 'no timeout for "~receive note", which has timed out');
  }, world);
});

test("an undo that has failed or was refused holds the workflow if a deployment removes it", async () => {
  for (const undo of [fail, () => Promise.reject(new Rejection("Too late"))]) {
    for (const isGivenUp of [false, true]) {
      const code = (options: object): Code => async (_, { step }) => {
        await step("charge", isGivenUp ? fail : () => {}, { ...options, tries: 1 });
        throw new Rejection("No");
      };
      const world = newWorld();
      await live(code({ undo }), start, world);
      await live(code({}), async (job, clock) => {
        await clock.advance(60_000);
        const { kind, error } = await job.status();
        assertEquals(kind, "held");
        assertStringIncludes(error!, 'the undo of "charge" has not succeeded');
        await job.skip("charge");
        await clock.settle();
        assertEquals((await job.status()).kind, "undone");
      }, world);
    }
  }
});

test("on replay, a child's input may differ only in stack trace frames", async () => {
  const sending = (inputOf: (stack: string) => unknown) =>
    outcomeOf(async (_, { key, step, start, sleep }) => {
      if (key === "alert") return;
      await step("fetch", fail, { tries: 1 }).catch(({ stack }) => start(Jobs, "alert", inputOf(stack)));
      return await sleep(60_000).then(() => 1);
    });
  assertEquals(await sending((stack) => `Failed: ${stack}\nPlease look`), "done: 1");
  assertEquals(await sending((stack) => JSON.stringify({ stack, level: 1 })), "done: 1");
  assertEquals(await sending((stack) => ({ lines: stack.split("\n") })), "done: 1");
  let replays = 0;
  assertStringIncludes(await sending((stack) => ({ stack, count: replays++ })), "with other input than before");
  assertStringIncludes(await sending((stack) => `${stack}\n${replays++}`), "with other input than before");
});
