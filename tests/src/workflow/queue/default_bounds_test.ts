// How many jobs and steps a queue runs if its kind has no `maxSteps`.

import { assertEquals } from "@std/assert";
import type { QueueOptions } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, hang, Jobs } from "../jobs.ts";
import { keysUpTo } from "./distant.ts";
import { Meter, MINUTE, SECOND, startJobs } from "./meter.ts";

const rate = { count: 1_000, per: SECOND };

const queues: [string, QueueOptions<unknown>, number][] = [
  ["only a priority", { priority: () => 0 }, 100],
  ["a concurrency of Infinity", { concurrency: Infinity }, 110],
  ["a limit", { limit: 105 }, 105],
  ["a rate", { rate }, 110],
  ["a groupConcurrency", { groupConcurrency: 105 }, 105],
  ["a groupLimit", { groupLimit: 105 }, 105],
  ["a groupRate", { groupRate: rate }, 110],
];

for (const [name, queue, expected] of queues) {
  test(`a queue with ${name} runs ${expected} of 110 jobs at once`, () => {
    const meter = new Meter();
    return meter.live(queue, async (entities, clock) => {
      await startJobs(entities, { all: 110 });
      await clock.advance(SECOND / 2);
      assertEquals(meter.count(), expected);
    });
  });
}

for (const override of [{ concurrency: 105 }, { limit: 105 }]) {
  test(`an operator's ${Object.keys(override)} raises the bound of a queue that is hosted without limits`, () => {
    const meter = new Meter();
    return meter.live({}, async (entities, clock) => {
      await startJobs(entities, { all: 110 });
      await entities.limitQueue(Jobs, override);
      await clock.advance(SECOND / 2);
      assertEquals(meter.count(), 105);
    });
  });
}

/** A job of `width` parallel steps. */
function fanOut(width: number, work: (tenant: unknown) => Promise<unknown>): Code {
  return (tenant, { step }) => Promise.all(keysUpTo(width).map((name) => step(name, () => work(tenant))));
}

test("the fan-outs of ten jobs run ten steps each of their own and 100 shared ones, and all end", () => {
  const meter = new Meter();
  return meter.live({ concurrency: 10 }, async (entities, clock) => {
    await startJobs(entities, { all: 10 });
    await clock.advance(MINUTE);
    assertEquals({ peak: meter.peak(), steps: meter.count() }, { peak: 200, steps: 300 });
  }, fanOut(30, (tenant) => meter.work(tenant)));
});

test("a lone fan-out runs as many steps as a concurrency above 100", () => {
  const meter = new Meter();
  return meter.live({ concurrency: 120 }, async (entities, clock) => {
    await startJobs(entities, { all: 1 });
    await clock.advance(MINUTE);
    assertEquals(meter.peak(), 120);
  }, fanOut(130, (tenant) => meter.work(tenant)));
});

test("a job runs ten steps at a time while hanging fan-outs hold all shared permits", () => {
  const meter = new Meter();
  const hanging = fanOut(70, hang);
  const healthy = fanOut(25, (tenant) => meter.work(tenant));
  return meter.live({}, async (entities, clock) => {
    await startJobs(entities, { hanging: 2 });
    await clock.advance(SECOND);
    await startJobs(entities, { healthy: 1 });
    await clock.advance(5 * SECOND);
    assertEquals({ peak: meter.peak(), steps: meter.count() }, { peak: 10, steps: 25 });
  }, (tenant, ctx) => (tenant === "healthy" ? healthy : hanging)(tenant, ctx));
});

test("terminated fan-outs give back their shared permits, also those that they waited for", () => {
  const meter = new Meter();
  const hanging = fanOut(60, hang);
  const healthy = fanOut(70, (tenant) => meter.work(tenant));
  return meter.live({}, async (entities, clock) => {
    await startJobs(entities, { hanging: 3 });
    await clock.advance(SECOND);
    for (const n of [2, 1, 0]) await at(entities, `hanging-${n}`).terminate();
    await clock.advance(MINUTE);
    await startJobs(entities, { healthy: 2 });
    await clock.advance(5 * SECOND);
    assertEquals(meter.peak(), 120);
  }, (tenant, ctx) => (tenant === "healthy" ? healthy : hanging)(tenant, ctx));
});
