// Which steps leave a note that their answers may go. `store/ended_steps_rules.ts` tests what becomes of the notes.

import { assertEquals } from "@std/assert";
import type { StepContext } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { parkAll } from "../../../support/parking.ts";
import { test } from "../../../support/pure.ts";
import { Counters, hang, live } from "../jobs.ts";

const DAY = 86_400_000;
const ADD = { type: "add", n: 1 } as const;

/** How many notes there are after a day, and after the history is removed. A step that hangs is terminated. */
async function notesOf(run: (ctx: StepContext) => unknown): Promise<number[]> {
  let notes = 0;
  const store = interceptedStore(new AuditedStore(), {
    commit: (commit, { actors }) => {
      notes += actors.get("job/a")?.answered.size ?? 0;
      return commit();
    },
  });
  return await live((_, { step }) => step("s", run, { backoff: () => 100 }), async (job, clock) => {
    await job.start(0);
    await clock.advance(1_000);
    await job.terminate();
    await clock.advance(DAY);
    const early = notes;
    await clock.advance(30 * DAY);
    return [early, notes];
  }, { store });
}

test("a step that got replies to all its messages stores no reply cleanup marker, even if it was retried", async () => {
  const run = async ({ at, attempt }: StepContext) => {
    await at(Counters, "c").send(ADD);
    if (attempt === 1) throw new Error("503");
  };
  assertEquals(await notesOf(run), [0, 0]);
});

test("a step that was parked after a tell stores a reply cleanup marker when it ends", async () => {
  const run = async ({ at, attempt }: StepContext) => {
    if (attempt === 2) await at(Counters, "c").doSend(ADD);
    if (attempt < 3) throw new Error("503");
  };
  using _parking = parkAll();
  assertEquals(await notesOf(run), [1, 1]);
});

test("a terminated step stores its reply cleanup marker only when its history is removed", async () => {
  assertEquals(await notesOf(hang), [0, 1]);
});
