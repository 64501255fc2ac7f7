// Code that meets again(), a deployment, or state outside its function.

import { assertEquals, assertStringIncludes } from "@std/assert";
import type { UnobservedFailure } from "../../../../mod.ts";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { type Code, live } from "../jobs.ts";

const DAY = 86_400_000;
const NOTE = { type: "note", text: "hello" } as const;
test("a call that is refused after again() is reported with the advice to move again()", async () => {
  const failures: UnobservedFailure[] = [];
  const code: Code = async (round, { step, again }) => {
    try {
      if (round === 0) await again(1);
    } catch {
      await step("suspend", () => {});
    }
  };
  await live(code, (job, clock) => job.start(0).then(() => clock.advance(10)), { failures });
  assertEquals(failures.length, 1);
  assertStringIncludes(`${failures[0]!.error}`, "Call again() after the try");
});

test("a message finds a receive that a deployment has added to a pending race", async () => {
  for (const forgets of [true, false]) {
    const world = { store: new AuditedStore({ forgets }), clock: new ManualClock() };
    const before: Code = (_, { race, sleep }) => race([() => sleep(DAY)]);
    const after: Code = (_, { race, sleep, receive }) => race([() => sleep(DAY), () => receive("note")]);
    await live(before, (job, clock) => job.start(1).then(() => clock.advance(10)), world);
    await live(after, async (job, clock) => {
      await job.send(NOTE);
      await clock.advance(10);
      assertEquals((await job.status()).kind, "done");
      assertEquals(await job.result(), NOTE);
    }, world);
  }
});

test("unreceived messages do not each trigger a workflow replay", async () => {
  let replays = 0;
  await live((_, { sleep }) => (replays++, sleep(DAY)), async (job, clock) => {
    await job.start(1);
    for (let n = 0; n < 10; n++) await clock.advance(10).then(() => job.send(NOTE));
    assertEquals(replays, 2);
  }, { store: new MemoryStore({ forgets: false }) });
});

test("code that depends on state outside its function is held with an error that names that cause", async () => {
  let token: Promise<string> | undefined;
  await live((_, { step }) => token ??= step("token", () => "secret"), async (job, clock) => {
    await job.start(1);
    await clock.advance(10);
    assertStringIncludes((await job.status()).error!, "at module level");
  });
});

test("race() reports a losing branch only if it awaits a helper that was started outside the race", async () => {
  const losers: [reports: number, make: (ctx: Parameters<Code>[1]) => () => unknown][] = [
    [1, ({ receive }) => ((helper) => () => helper)((async () => await receive("note"))())],
    [0, ({ receive }) => async () => await receive("note")],
    [0, ({ receive }) => ((wait) => () => wait)(receive("note"))],
    [0, ({ step }) => ((work) => () => work)(step("slow", () => Promise.reject(new Error("Down")), { tries: 3 }))],
    [0, ({ map, sleep }) => () => map([1], () => sleep(DAY))],
  ];
  for (const [reports, make] of losers) {
    const failures: UnobservedFailure[] = [];
    const code: Code = async (_, ctx) => {
      await ctx.race([() => 1, () => 2]);
      await ctx.race([make(ctx), () => ctx.sleep(1)]);
    };
    await live(code, (job, clock) => job.start(1).then(() => clock.advance(100)), { failures });
    assertEquals(failures.filter(({ error }) => `${error}`.includes("made outside it")).length, reports, `${make}`);
  }
});
