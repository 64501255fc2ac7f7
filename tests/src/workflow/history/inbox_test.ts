// Messages that reach a workflow during a pause.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { type Code, live } from "../jobs.ts";

const DAY = 86_400_000;
const NOTE = { type: "note", text: "hello" } as const;
test("after a pause, a late message loses a race to a sleep, unless a step follows the sleep in its branch", async () => {
  for (const place of ["after the race", "within the race", "nowhere"]) {
    const code: Code = async (_, { race, receive, sleep, step }) => {
      const outcome = await race([() => receive("note"), async () => {
        await sleep(DAY);
        if (place === "within the race") await step("notify", () => {});
        return "expired";
      }]);
      if (place === "after the race") await step("notify", () => {});
      return outcome;
    };
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(10);
      await job.pause();
      await clock.advance(3 * DAY);
      await job.send(NOTE);
      await job.resume();
      assertEquals(await job.result(), place === "within the race" ? NOTE : "expired");
    });
  }
});

test("a timeout during a pause refuses later messages, and those that were waiting are reported", async () => {
  const failures: UnobservedFailure[] = [];
  await live((_, { receive }) => receive("note"), async (job, clock) => {
    await job.start(1);
    await clock.advance(10);
    await job.pause();
    await job.send(NOTE);
    await clock.advance(2 * DAY);
    await assertRejects(() => job.send(NOTE), Rejection, "takes no more messages");
    await job.resume();
    await assertRejects(() => job.result(), Rejection, "timed out");
    await assertRejects(() => job.send(NOTE), Rejection, "The workflow has ended");
  }, { options: { timeout: DAY }, failures });
  assertEquals(failures.length, 1);
  assertStringIncludes(`${failures[0]!.error}`, "without receiving this message");
});
