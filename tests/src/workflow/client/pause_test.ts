import { assertEquals, assertObjectMatch, assertRejects } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { workflow } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, live, newWorld, statuses } from "../jobs.ts";

const DAY = 86_400_000;
const note = { type: "note", text: "hi" } as const;
const fail = (text: string): never => {
  throw new Error(text);
};

test("a paused workflow lets its step end, and begins nothing until it is resumed, also in the next process", async () => {
  const world = newWorld();
  const done: string[] = [];
  const code: Code = async (_, { step, receive, sleep }) => {
    const late = sleep(500).then(() => step("late", () => done.push("late")));
    await step("slow", () => delay(world.clock, 100).then(() => done.push("slow")));
    await step("next", () => done.push("next"));
    await late;
    return (await receive("note")).text;
  };
  await live(code, async (job, clock) => {
    assertEquals(await job.pause(), false);
    await job.start(1);
    await clock.advance(1);
    assertEquals([await job.resume(), await job.pause(), await job.pause()], [false, true, false]);
    await job.send(note);
    await clock.advance(DAY);
    assertEquals(await statuses(job), ["sleep: pending", "slow: done"]);
  }, world);
  await live(code, async (job, clock) => {
    await job.retry();
    await clock.advance(DAY);
    assertObjectMatch(await job.status(), { kind: "running", isPaused: true });
    assertEquals([done, (await job.history())!.inbox], [["slow"], ["note"]]);
    assertEquals(await job.resume(), true);
    await clock.advance(1);
    assertEquals([await job.result(), done], ["hi", ["slow", "next", "late"]]);
  }, world);
});

test("pause() suspends retries and cancellation, keeps a held workflow held, and allows skip()", async () => {
  const world = newWorld();
  let tries = 0;
  let undone = 0;
  const code: Code = async (input, { step, sleep }) => {
    await step("a", () => {}, { undo: () => undone++ });
    if (input === "bug") fail("A bug");
    await step("b", () => fail(`${++tries}`));
    await sleep(DAY);
  };
  await live(code, async (job, clock, entities) => {
    await Promise.all([job.start(1), at(entities, "b").start("bug")]);
    await clock.advance(1);
    await Promise.all([job.pause(), at(entities, "b").pause()]);
    await clock.advance(DAY);
  }, world);
  await live(code, async (job, clock, entities) => {
    assertObjectMatch(await at(entities, "b").status(), { kind: "held", isPaused: true });
    assertEquals(await job.skip("b"), true);
    await job.cancel();
    await clock.advance(DAY);
    assertEquals([tries, undone, (await job.status()).kind], [1, 0, "undoing"]);
    await job.resume();
    await assertRejects(() => job.result(), Rejection, "cancelled");
    assertEquals([undone, (await job.status()).isPaused], [1, undefined]);
  }, world);
});

test("a paused parent gets the result of its child when it is resumed", async () => {
  const Parcels = workflow<void, string>("parcel");
  await live((_, { call }) => call(Parcels, "p", undefined), async (job, clock, entities) => {
    entities.host(Parcels, (_, { sleep }) => sleep(100).then(() => "label"));
    await job.start(1);
    await clock.advance(1);
    await job.pause();
    await clock.advance(DAY);
    assertEquals([(await entities.at(Parcels, "p").status()).kind, (await job.status()).kind], ["done", "running"]);
    await job.resume();
    assertEquals(await job.result(), "label");
    assertEquals((await job.history())!.entries[0]!.target, { kind: "parcel", key: "p" });
  });
});
