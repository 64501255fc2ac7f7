import { assert, assertEquals, assertMatch, assertObjectMatch, assertRejects } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, hang, live, newWorld, repairsOf, statuses } from "../jobs.ts";

const DAY = 86_400_000;
const note = { type: "note", text: "hi" } as const;
const fail = (text: string): never => {
  throw new Error(text);
};
const refuse = (text: string): never => {
  throw new Rejection(text);
};

test("a history has the input, and each step and wait with times, tries, result and errors", async () => {
  const world = newWorld();
  let tries = 0;
  const code: Code = async (_, { step, sleep, receive }) => {
    await step("charge", () => ++tries < 4 ? fail(tries < 3 ? "503" : "504") : { id: NaN });
    await sleep(1_000);
    await receive("add", { timeout: 1_000 });
    return (await receive("note")).text;
  };
  await live(code, async (job, clock) => {
    assertEquals(await job.history(), undefined);
    await job.start({ cents: 5 });
    await clock.advance(1);
    assertObjectMatch((await job.history())!.entries[0]!, { status: "failing", tries: 1, error: "503" });
    await clock.advance(59_999);
  }, world);
  await live(code, async (job) => {
    const [charge, sleep, add, waiting] = (await job.history())!.entries;
    const { startedAt: begin } = (await job.history())!;
    assertObjectMatch(charge!, { kind: "step", status: "done", startedAt: begin, tries: 4, result: { id: NaN } });
    assertEquals(charge!.failures!.map(({ attempt, error }) => [attempt, error]), [[2, "503"], [3, "504"]]);
    assertMatch(charge!.failures![0]!.stack!, /history_test\.ts/);
    assertEquals([sleep!.startedAt, sleep!.endedAt], [charge!.endedAt, charge!.endedAt! + 1_000]);
    assertEquals([add!.status, waiting!.status], ["timed-out", "pending"]);
    assertObjectMatch(await job.status(), { waits: "receive note", since: add!.endedAt });
    await job.send(note);
    await job.result();
    const { input, result, endedAt, entries, version } = (await job.history({ from: -1 }))!;
    assertEquals([input, result, endedAt, version], [{ cents: 5 }, "hi", begin! + 60_000, "0"]);
    assertEquals(entries.map(({ index, result, endedAt }) => [index, result, endedAt]), [[3, note, endedAt]]);
    assertEquals(await job.status(), { kind: "done", done: 1, step: "charge" });
  }, world);
});

test("a history shows what was skipped, cancelled and undone, and why a workflow is held", async () => {
  await live(async (_, { step, sleep }) => {
    await step("a", () => 1, { undo: () => refuse("Too late") });
    await step("b", hang, { undo: () => {} });
    await step("c", () => refuse("No")).catch(String);
    await sleep(DAY);
  }, async (job, clock, entities) => {
    const repairs = repairsOf(entities);
    await job.start(1);
    await clock.advance(1);
    await job.skip("b", 2);
    await clock.advance(1);
    const { since, until } = await job.status();
    assertEquals(until, since! + DAY);
    await job.cancel("Mistake");
    await clock.advance(1);
    assertEquals(await statuses(job), ["a: held", "b: undone", "c: refused", "sleep: dropped", "cancelled: done"]);
    assertEquals((await job.history())!.held!.error, '"a" cannot be undone: Too late');
    assertEquals((await job.status()).waits, undefined);
    assertEquals(repairs, ["skip a b"]);
  });
});

test("a long history is read and forked in pages", async () => {
  const big = "x".repeat(1_000);
  let runs = 0;
  await live(async (_, { step }) => {
    await Promise.all(Array.from({ length: 1_500 }, () => step("part", () => (runs++, big))));
    return await step("last", () => runs);
  }, async (job, _, entities) => {
    await job.start(1);
    await job.result();
    const { entries, total } = (await job.history())!;
    assert(total === 1_501 && entries.length === total && entries.every(({ index }, n) => index === n));
    assertEquals((await job.history({ from: 1_200, limit: 2 }))!.entries.map(({ name }) => name), [
      "part#1201",
      "part#1202",
    ]);
    await assertRejects(() => job.history({ limit: -1 }), RangeError);
    await job.fork("b", { from: "last" });
    assertEquals(await at(entities, "b").result(), 1_500);
  }, { store: new MemoryStore({ forgets: false }) });
});

test("a history of many megabytes is kept and read in parts", async () => {
  const world = { store: new MemoryStore({ forgets: false }), clock: new ManualClock() };
  let isDown = true;
  const code: Code = async (_, { step }) => {
    let length = 0;
    for (let n = 0; n < 20; n++) length += (await step(`page ${n}`, () => `"${"x".repeat(1_000_000)}`)).length;
    await step("last", () => isDown ? hang() : undefined);
    return length;
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    while ((await job.status()).done < 20) await clock.advance(1);
  }, world);
  isDown = false;
  await live(code, async (job, clock) => {
    await clock.advance(1);
    assertEquals(await job.result(), 20_000_020);
  }, world);
});
