// Nothing takes a result back.

import { assertEquals, assertObjectMatch } from "@std/assert";
import { test } from "../../../support/pure.ts";
import { at, type Code, hang, Jobs, live } from "../jobs.ts";

test("terminate ends what code has left running, and the result stands", async () => {
  const code: Code = async (input, { call, shield, step }) => {
    if (input === "child") return await step("wait", hang);
    shield(() => call(Jobs, "child", "child"));
    return "result";
  };
  await live(code, async (job, clock, entities) => {
    await job.start(1);
    assertEquals(await job.result(), "result");
    await clock.advance(1_000);
    assertEquals(await job.terminate(), true);
    await clock.advance(1_000);
    assertObjectMatch(await job.status(), { kind: "done", isTerminated: true });
    assertObjectMatch(await at(entities, "child").status(), { kind: "undone", isTerminated: true });
    assertEquals(await job.result(), "result");
  });
});

test("a cancel ends code that is held after its return, and undoes nothing", async () => {
  for (const fault of ["bug", "step"]) {
    const undone: string[] = [];
    const code: Code = async (_, { shield, sleep, step }) => {
      await step("charge", () => {}, { undo: () => undone.push("charge") });
      shield(async () => {
        await sleep(1_000);
        if (fault === "bug") throw new TypeError("A bug");
        await step("log", () => new WeakMap() as never);
      });
      return "result";
    };
    await live(code, async (job, clock) => {
      await job.start(1);
      assertEquals(await job.result(), "result");
      await clock.advance(2_000);
      assertEquals([(await job.status()).kind, await job.cancel()], ["held", false]);
      await clock.advance(1_000);
      assertEquals([(await job.status()).kind, await job.result(), undone], ["done", "result", []]);
    });
  }
});
