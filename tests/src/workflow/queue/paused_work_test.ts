// What a pause does to the jobs that have begun, whichever limits the queue has.

import { assertEquals } from "@std/assert";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { at, type Code, Jobs } from "../jobs.ts";
import { Meter, MINUTE, SECOND } from "./meter.ts";

const QUEUES = [{}, { limit: 5 }, { rate: { count: 100, per: SECOND } }, { groupLimit: 1 }, { concurrency: 5 }];

for (const queue of QUEUES) {
  for (const scope of [{}, { group: "a" }]) {
    const pause = `a pause of ${"group" in scope ? "a group" : "the queue"} under ${JSON.stringify(queue)}`;

    test(`${pause} holds retries through a restart, so the job keeps its tries`, async () => {
      using _quiet = recordLog();
      const meter = new Meter();
      let isDown = true;
      const code: Code = (tenant, { step }) =>
        step("work", async () => {
          await meter.work(tenant);
          if (isDown) throw new Error("503");
        }, { tries: 2 });
      await meter.live(queue, async (entities, clock) => {
        await at(entities, "job").start("a");
        await clock.advance(SECOND / 2);
        await entities.pauseQueue(Jobs, scope);
        await clock.advance(MINUTE);
      }, code);
      await meter.live(queue, async (entities, clock) => {
        await clock.advance(MINUTE);
        assertEquals(meter.count(), 1);
        isDown = false;
        await entities.resumeQueue(Jobs, scope);
        await clock.advance(MINUTE);
        await at(entities, "job").result();
        assertEquals(meter.count(), 2);
      }, code);
    });

    test(`${pause} lets consecutive steps run, and holds the step after a sleep`, () => {
      const meter = new Meter();
      const code: Code = async (tenant, { sleep, step }) => {
        for (const name of ["first", "second"]) await step(name, () => meter.work(tenant));
        await sleep(SECOND);
        await step("third", () => meter.work(tenant));
      };
      return meter.live(queue, async (entities, clock) => {
        await at(entities, "job").start("a");
        await clock.advance(SECOND / 2);
        await entities.pauseQueue(Jobs, scope);
        await clock.advance(MINUTE);
        assertEquals(meter.count(), 2);
        await entities.resumeQueue(Jobs, scope);
        await clock.advance(MINUTE);
        assertEquals(meter.count(), 3);
      }, code);
    });
  }
}
