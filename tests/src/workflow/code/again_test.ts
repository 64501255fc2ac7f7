import { assertEquals, assertRejects } from "@std/assert";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { Rejection } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";
import { type Code, hang, live } from "../jobs.ts";

const newWorld = () => ({ store: new FaultyStore(new MemoryStore({ forgets: false })), clock: new ManualClock() });

test("again() waits for a step that the code does not await, also after a restart", async () => {
  const world = newWorld();
  let tries = 0;
  const code: Code = async (round, { step, again }) => {
    if (round === 2) return tries;
    step("mail", () => ++tries === 1 ? hang() : undefined);
    return await again(2);
  };
  await live(code, (job, clock) => job.start(1).then(() => clock.advance(1)), world);
  await live(code, async (job) => assertEquals(await job.result(), 2), world);
});

test("a workflow that is loaded again after again() passes the checks of the test store", async () => {
  const clock = new ManualClock();
  const slow = () => new Promise<void>((resolve) => clock.schedule(600_000, resolve));
  await live((round, { step, again }) => round === 1 ? again(2) : step("slow", slow), async (job) => {
    await job.start(1);
    await clock.advance(1_000_000);
    assertEquals((await job.status()).kind, "done");
  }, { clock });
});

test("a step that exhausted its attempts just before a restart does not fail the run after again()", async () => {
  const world = newWorld();
  const code: Code = async (round, { step, again }) => {
    if (round === 2) return await step("a", () => "done");
    step("a", () => {
      // Giving up is stored, but the outcome is not.
      let commits = 0;
      world.store.fault = () => commits++ > 0 ? "full" : undefined;
      throw new Error("No answer");
    }, { tries: 1 }).catch(String);
    return await again(2);
  };
  await live(code, (job, clock) => job.start(1).then(() => clock.advance(1)), world);
  world.store.fault = () => undefined;
  await live(code, async (job) => assertEquals(await job.result(), "done"), world);
});

test("again() restarts the workflow in the same commit, and keeps unreceived messages", async () => {
  const seen: string[] = [];
  await live(async (n, { step, receive, again }) => {
    const { text } = await receive("note");
    await step("see", () => void seen.push(`${n} ${text}`));
    if (n === 3) return "enough";
    return await again((n as number) + 1);
  }, async (job, clock) => {
    await job.start(1);
    for (const text of ["a", "b", "c"]) await job.send({ type: "note", text });
    await clock.advance(1);
    assertEquals(await job.result(), "enough");
    await assertRejects(() => job.send({ type: "note", text: "d" }), Rejection, "has ended");
  });
  assertEquals(seen, ["1 a", "2 b", "3 c"]);
});
