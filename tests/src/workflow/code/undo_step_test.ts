// The undo of a step whose attempt was aborted, or had saved its progress.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { type Code, delay, hang, live, liveAndDie, newWorld } from "../jobs.ts";

const MINUTE = 60_000;

test("an undo gets the late result of its aborted attempt, and runs before earlier steps are undone", async () => {
  const [world, undone] = [newWorld(), [] as unknown[]];
  const undo = (result: unknown) => undone.push(result);
  await live(async (_, { step }) => {
    await step("first", () => "first", { undo });
    await step("book", () => delay(world.clock, 500).then(() => "booking"), { abortOnCancel: true, undo });
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(100);
    await job.cancel();
    await clock.advance(1_000);
    assertEquals([(await job.status()).kind, undone], ["undone", ["booking", "first"]]);
  }, world);
});

test("an undo waits up to one more timeout for its aborted attempt to finish", async () => {
  for (
    const [isCancelled, ms, expected] of [
      [true, 500, ["wrote 500", "undo 500"]],
      [false, 1_500, ["wrote 1500", "undo 1500"]],
      [true, 5_000, ["undo 1100", "wrote 5000"]],
    ] as const
  ) {
    const [world, log, failures] = [newWorld(), [] as string[], [] as UnobservedFailure[]];
    const note = (what: string) => void log.push(`${what} ${world.clock.now()}`);
    const code: Code = (_, { step }) =>
      step("upload", async ({ signal }) => (await delay(world.clock, ms), note("wrote"), signal.throwIfAborted()), {
        ...{ abortOnCancel: true, timeout: 1_000, tries: 1 },
        undo: () => note("undo"),
      });
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(100);
      if (isCancelled) await job.cancel();
      await clock.advance(MINUTE);
    }, { ...world, failures });
    assertEquals([log, failures.length], [[...expected], Number(ms === 5_000)]);
  }
});

test("the undo of a failed step gets its saved progress, and the step's rejection survives a crash", async () => {
  for (const error of [new Error("503"), new Rejection("Bad page")]) {
    const [world, undone] = [newWorld(), [] as unknown[]];
    const code = (end: () => unknown): Code => (_, { step }) =>
      step("copy", ({ save }) => save({ page: 1 }).then(() => Promise.reject(error)), {
        tries: 1,
        undo: (_, { saved }) => (undone.push(saved), end()),
      });
    await liveAndDie(code(hang), async (job, clock) => (await job.start(1), clock.advance(1)), world);
    await live(code(() => {}), async (job) => {
      await assertRejects(() => job.result(), Rejection, error instanceof Rejection ? "Bad page" : "failed");
      assertEquals([...undone, (await job.history())!.entries[0]!.saved], Array(3).fill({ page: 1 }));
    }, world);
  }
});

const fail = (): never => {
  throw new Error("429");
};

test("status() explains that a failing undo got undefined because the workflow timed out before the step's result", async () => {
  const code: Code = (_, { step }) => step("book", (): { id: string } => fail(), { undo: (booking) => booking!.id });
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(10_000);
    assertStringIncludes(
      (await job.status()).error!,
      'The undo of "book" got undefined, because the step has no result',
    );
    await job.skip("book");
    await assertRejects(() => job.result(), Error, "timed out");
  }, { options: { timeout: 5_000 } });
});
