// Tests which prefetched jobs a queue's slot dispatcher allows to run, and which it requeues.

import { assertEquals } from "@std/assert";
import { PRE_ADMISSION } from "../../../../src/durable/queue/limits.ts";
import type { JobRequest } from "../../../../src/durable/queue/messages.ts";
import { SlotDispatcher } from "../../../../src/durable/queue/slot_dispatcher.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";
import { test } from "../../../support/pure.ts";

/** The group of a job is the first letter of its key. */
const jobOf = (key: string): JobRequest => ({ key, startedAt: 0, group: key[0]!, priority: 0 });

/** A slot dispatcher with the given prefetched jobs, while other jobs hold all slots. */
function deskWith(...keys: string[]): { dispatcher: SlotDispatcher; clock: ManualClock; states: () => string } {
  const clock = new ManualClock();
  const dispatcher = new SlotDispatcher(clock);
  dispatcher.update({ spare: -keys.length, stopped: [], admitted: keys.map(jobOf) });
  return {
    dispatcher,
    clock,
    states: () => dispatcher.withoutPass.map(({ request, state }) => `${request.key} ${state}`).join(", "),
  };
}

test("SlotDispatcher grants a free slot to the first job exactly once, and only that job can return it", async () => {
  const { dispatcher, states } = deskWith("a1", "a2", "a3");
  dispatcher.update({ spare: -2, stopped: ["other"], admitted: [] });
  assertEquals([await dispatcher.takePass(jobOf("a1")), dispatcher.takePass(jobOf("a1"))], [true, undefined]);
  dispatcher.returnPass(jobOf("a3"));
  dispatcher.returnPass({ key: "a1", startedAt: 1 });
  assertEquals(states(), "a2 waits, a3 waits");
  dispatcher.returnPass(jobOf("a1"));
  assertEquals(states(), "a1 done, a3 waits");
});

test("SlotDispatcher recalls pre-admitted jobs that wait too long, and those whose admission was being committed", async () => {
  const { dispatcher, clock, states } = deskWith("a1");
  await clock.advance(PRE_ADMISSION.waitMs);
  dispatcher.update({ spare: 0, stopped: [], admitted: [jobOf("a2")] });
  assertEquals([states(), await dispatcher.takePass(jobOf("a2"))], ["a1 recalled, a2 recalled", false]);
  for (const [ms, window] of [[PRE_ADMISSION.restMs - 1, 0], [1, 2 + 4]] as const) {
    await clock.advance(ms);
    dispatcher.ended();
    dispatcher.ended();
    assertEquals(dispatcher.workingJobsMax(2), window);
  }
});

test("a new group makes SlotDispatcher recall pre-admitted jobs only if another group has two of them", () => {
  const cases = [[["a1", "b1"], "c1", false], [["a1", "a2"], "a3", false], [["a1", "a2"], "c1", true]] as const;
  for (const [keys, newcomer, recalls] of cases) {
    const { dispatcher, states } = deskWith(...keys);
    dispatcher.arrived(jobOf(newcomer), true);
    assertEquals(states().includes("recalled"), recalls);
  }
  return Promise.resolve();
});
