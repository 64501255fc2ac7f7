// The input of a step is copied at the call, and again for each attempt.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { type Code, live } from "../jobs.ts";

for (const forgets of [true, false]) {
  test(`steps, retries and undos get the input as it was at the call, with forgets: ${forgets}`, async () => {
    const effects: string[] = [];
    const code: Code = async (_, { step }) => {
      const batch: number[] = [];
      const steps = [];
      for (const n of [1, 2, 3, 4]) {
        if (batch.push(n) < 2) continue;
        steps.push(step("flush", ({ input, attempt }) => {
          effects.push(`try ${attempt}: ${input.splice(0)}`);
          if (attempt === 1) throw new Error("Busy");
        }, { input: batch, undo: (_, { input }) => effects.push(`undo: ${input}`) }));
        batch.length = 0;
      }
      await Promise.all(steps);
      throw new Rejection("No");
    };
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(60_000);
      await assertRejects(() => job.result(), Rejection, "No");
    }, { options: { strict: true }, store: new AuditedStore({ forgets }), failures: [] });
    assertEquals(effects.sort(), ["try 1: 1,2", "try 1: 3,4", "try 2: 1,2", "try 2: 3,4", "undo: 1,2", "undo: 3,4"]);
  });
}

test("an input that cannot be copied holds the workflow, and the error has its path", async () => {
  const failures: UnobservedFailure[] = [];
  await live((_, { step }) => step("send", () => {}, { input: { done() {} } }), async (job, clock) => {
    await job.start(1);
    await clock.advance(10);
    assertEquals((await job.status()).kind, "held");
  }, { failures });
  assertStringIncludes(`${failures[0]!.error}`, 'the input of "send": done');
});
