// `limitQueue` for a whole queue.

import { assertEquals, assertRejects } from "@std/assert";
import { durableStoresOf } from "../../../../src/entities/inspection/inspection.ts";
import { workflow } from "../../../../src/durable/mod.ts";
import { backendOf } from "../../../../src/store/store.ts";
import { StoreFigures } from "../../../../src/telemetry/store_figures.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { type Code, Jobs, live, repairsOf } from "../jobs.ts";
import { Meter, MINUTE, SECOND, startJobs } from "./meter.ts";

test("limitQueue() lowers the concurrency without interrupting a job, and null restores the hosted value", () => {
  const meter = new Meter(new AuditedStore());
  return meter.live({ concurrency: 4 }, async (entities, clock) => {
    await startJobs(entities, { a: 14 });
    await clock.advance(SECOND / 2);
    assertEquals(await entities.limitQueue(Jobs, { concurrency: 2 }), true);
    assertEquals(await entities.limitQueue(Jobs, { concurrency: 2 }), false);
    const { concurrency, running, overrides } = await entities.queue(Jobs);
    assertEquals({ concurrency, running, overrides }, { concurrency: 2, running: 4, overrides: { concurrency: 2 } });
    meter.reset();
    await clock.advance(2 * SECOND);
    assertEquals({ peak: meter.peak(), count: meter.count() }, { peak: 2, count: 4 });
    assertEquals(await entities.limitQueue(Jobs, { concurrency: null }), true);
    await clock.advance(3 * SECOND);
    assertEquals(meter.peak(), 4);
    assertEquals("overrides" in await entities.queue(Jobs), false);
  });
});

test("an override outlasts restarts and deployments, and only a deployment whose value it hides logs that", async () => {
  using log = recordLog();
  const meter = new Meter();
  await meter.live({ concurrency: 10 }, (entities) => entities.limitQueue(Jobs, { concurrency: 2, limit: 5 }));
  const warningsWith = async (concurrency: number) => {
    await meter.live({ concurrency }, async (entities, clock) => {
      await startJobs(entities, { [`with ${concurrency}`]: 4 });
      await clock.advance(3 * SECOND);
    });
    return log.records.splice(0).map(({ code, message }) => `${code}: ${message}`);
  };
  assertEquals(await warningsWith(10), []);
  assertEquals(await warningsWith(2), []);
  assertEquals(await warningsWith(20), [
    'queue-overridden: The queue of "job" is hosted with concurrency 20, but keeps concurrency 2, which limitQueue() ' +
    "has stored. To use what is hosted, call limitQueue(kind, { concurrency: null })",
  ]);
  assertEquals(meter.peak(), 2);
  await meter.live({ concurrency: 20 }, async (entities) => {
    await entities.limitQueue(Jobs, { concurrency: null });
    const { concurrency, overrides } = await entities.queue(Jobs);
    assertEquals({ concurrency, overrides }, { concurrency: 20, overrides: { limit: 5 } });
  });
});

test("limitQueue() gives a queue a concurrency that it is not hosted with, and counts the running jobs", () => {
  const meter = new Meter();
  return meter.live({}, async (entities, clock) => {
    await startJobs(entities, { early: 3 });
    await clock.advance(SECOND / 2);
    await entities.limitQueue(Jobs, { concurrency: 2 });
    await startJobs(entities, { late: 4 });
    await clock.advance(SECOND / 4);
    assertEquals(meter.count("late"), 0);
    await clock.advance(3 * SECOND);
    assertEquals({ peak: meter.peak("late"), count: meter.count("late") }, { peak: 2, count: 4 });
  });
});

test("Infinity lifts a limit, and the status shows it", () => {
  const meter = new Meter();
  return meter.live({ concurrency: 1, limit: 1, groupLimit: 1 }, async (entities, clock) => {
    const lifted = { concurrency: Infinity, limit: Infinity, groupLimit: Infinity };
    await startJobs(entities, { a: 5 });
    await entities.limitQueue(Jobs, lifted);
    await clock.advance(SECOND / 2);
    const { concurrency, limit, groupLimit, overrides } = await entities.queue(Jobs);
    assertEquals({ concurrency, limit, groupLimit, overrides }, { ...lifted, overrides: lifted });
    assertEquals(meter.peak(), 5);
    await clock.advance(SECOND);
  });
});

test("queue() shows a hosted limit of Number.MAX_SAFE_INTEGER as that number", () =>
  new Meter().live({ limit: Number.MAX_SAFE_INTEGER }, async (entities) => {
    assertEquals((await entities.queue(Jobs)).limit, Number.MAX_SAFE_INTEGER);
  }));

test("the default maxSteps follows a raised concurrency, and an explicit one stays", async () => {
  for (const [maxSteps, peak] of [[undefined, 105], [3, 3]] as const) {
    const meter = new Meter();
    await live(meter.code, async (_, clock, entities) => {
      await entities.limitQueue(Jobs, { concurrency: 105 });
      await startJobs(entities, { a: peak + 2 });
      await clock.advance(3 * SECOND);
      assertEquals(meter.peak(), peak);
    }, { ...meter.world, options: { queue: { concurrency: 2 }, ...maxSteps && { maxSteps } } });
  }
});

test("retries under a low rate obey it, and do not block the queue once the override is removed", async () => {
  using _quiet = recordLog();
  const meter = new Meter();
  let isDown = true;
  const code: Code = (tenant, { step }) =>
    step("call", async () => {
      await meter.work(tenant, 1);
      if (isDown) throw new Error("503");
    });
  await meter.live({ rate: { count: 20, per: MINUTE, countRetries: true } }, async (entities, clock) => {
    await startJobs(entities, { failing: 20 });
    await clock.settle();
    await entities.limitQueue(Jobs, { rate: { count: 1, per: MINUTE } });
    await clock.advance(MINUTE / 2);
    meter.reset();
    await clock.advance(4 * MINUTE);
    assertEquals(meter.mostIn(MINUTE - 1), 1);
    isDown = false;
    await entities.limitQueue(Jobs, { rate: null });
    await startJobs(entities, { fresh: 5 });
    await clock.advance(SECOND);
    assertEquals(meter.count("fresh"), 5);
    await clock.advance(4 * MINUTE);
    assertEquals(await entities.count(Jobs, { status: "done" }), 25);
  }, code);
});

test("removing a rate with a long period frees the times that retries have booked under it", async () => {
  using _quiet = recordLog();
  const meter = new Meter();
  const code: Code = (tenant, { step }) =>
    step("call", () => tenant === "failing" ? Promise.reject(new Error("503")) : meter.work(tenant, 1));
  await meter.live({ rate: { count: 1, per: SECOND, countRetries: true } }, async (entities, clock) => {
    await entities.limitQueue(Jobs, { rate: { count: 1, per: 60 * MINUTE } });
    await startJobs(entities, { failing: 1 });
    await clock.advance(MINUTE);
    await entities.limitQueue(Jobs, { rate: null });
    await startJobs(entities, { fresh: 1 });
    await clock.advance(2 * SECOND);
    assertEquals(meter.count("fresh"), 1);
  }, code);
});

test("a hosted rate counts the jobs that began before and during its override", () => {
  const meter = new Meter();
  return meter.live({ rate: { count: 10, per: 60 * MINUTE } }, async (entities, clock) => {
    await startJobs(entities, { early: 5 });
    await clock.advance(MINUTE);
    await entities.limitQueue(Jobs, { rate: { count: 1, per: MINUTE } });
    await startJobs(entities, { late: 10 });
    await clock.advance(2.5 * MINUTE);
    assertEquals(meter.count(), 8);
    await entities.limitQueue(Jobs, { rate: null });
    await clock.advance(70 * MINUTE);
    assertEquals({ count: meter.count(), rate: meter.mostIn(60 * MINUTE) }, { count: 15, rate: 10 });
  });
});

test("lowering a rate again and again leaves no rows of its window behind", () => {
  const meter = new Meter();
  return meter.live({ rate: { count: 2, per: SECOND } }, async (entities, clock) => {
    for (const round of [1, 2, 3]) {
      await entities.limitQueue(Jobs, { rate: { count: 12, per: SECOND } });
      await startJobs(entities, { [`fast ${round}`]: 12 });
      await clock.advance(2 * SECOND);
      await entities.limitQueue(Jobs, { rate: round === 2 ? null : { count: 2, per: SECOND } });
      await startJobs(entities, { [`slow ${round}`]: 3 });
      await clock.advance(3 * SECOND);
      assertEquals(meter.mostIn(SECOND, `slow ${round}`), 2);
    }
    assertEquals(await storedRows(meter, "admissions"), 2);
  });
});

async function storedRows({ world: { store } }: Meter, collection: string): Promise<number> {
  const span = { low: "", high: "\uffff", isReverse: false, limit: 100 };
  const rows = await backendOf(store).exclusive!.rowsIn("cinema.queue/job", collection, span, Infinity);
  return rows.length;
}

test("limitQueue() rejects bad limits and misplaced groups with a text that says what to do, and changes nothing", () =>
  new Meter().live({ concurrency: 5 }, async (entities) => {
    const before = await entities.queue(Jobs);
    const mistakes: [text: string, limits: unknown, options?: unknown][] = [
      ["to stop jobs, call pauseQueue()", { concurrency: 0 }],
      ["a whole number >= 1", { concurrency: -1 }],
      ["a whole number >= 1", { concurrency: 2, limit: NaN }],
      ["not a string", { concurrency: "2" }],
      ["rate.per", { rate: { count: 2 } }],
      ["the limit is ten years", { rate: { count: 2, per: Number.MAX_VALUE } }],
      ["pass { count, per }, or null", { rate: Infinity }],
      ['no option "countRetries"', { rate: { count: 2, per: 9, countRetries: true } }],
      ["name a limit", {}],
      ["name a limit", { concurrency: undefined }],
      ["any of concurrency", 2],
      ['no option "busy"', { busy: "skip" }],
      ["use limitQueue(kind, limits, { group })", { groupLimit: 2, group: "acme" }],
      ["any of timeout, signal, group", { groupLimit: 2 }, "acme"],
      ['no option "tenant"', { groupLimit: 2 }, { tenant: "acme" }],
      ["use groupConcurrency", { concurrency: 2 }, { group: "acme" }],
      ["Cannot use undefined as a group", { groupLimit: 2 }, { group: undefined }],
    ];
    for (const [text, limits, options] of mistakes) {
      await assertRejects(() => entities.limitQueue(Jobs, limits as never, options as never), Error, text);
    }
    const Unqueued = workflow("unqueued", () => Promise.resolve());
    entities.host(Unqueued);
    await assertRejects(() => entities.limitQueue(Unqueued, { limit: 2 }), TypeError, "host the kind with a queue");
    assertEquals(await entities.queue(Jobs), before);
  }));

test("after a deployment has removed the queue, limitQueue() removes overrides but sets none", async () => {
  const meter = new Meter();
  await meter.live({}, (entities) => entities.limitQueue(Jobs, { limit: 1 }));
  await live(meter.code, async (_job, _clock, entities) => {
    await assertRejects(() => entities.limitQueue(Jobs, { limit: 2 }), TypeError, "host the kind with a queue");
    assertEquals(await entities.limitQueue(Jobs, { limit: null }), true);
  }, meter.world);
});

test('each call that changes a queue or a group emits "repaired", and a repeated call does not', () =>
  new Meter().live({}, async (entities, clock) => {
    const repairs = repairsOf(entities);
    const calls = [
      () => entities.limitQueue(Jobs, { limit: Infinity, rate: { count: 1, per: 9 }, concurrency: null }),
      () => entities.limitQueue(Jobs, { groupLimit: 3 }, { group: 7 }),
      () => entities.pauseQueue(Jobs, { group: "acme" }),
      () => entities.resumeQueue(Jobs, { group: "acme" }),
    ];
    for (const call of calls) assertEquals([await call(), await call()], [true, false]);
    await clock.settle();
    assertEquals(repairs, [
      'limit-queue  Infinity {"count":1,"per":9} null',
      "limit-queue  3 7",
      "pause-queue  acme",
      "resume-queue  acme",
    ]);
  }));

test("the observer's view has the hosted limits, and the metrics count the overrides but not the pauses", () =>
  new Meter().live({ concurrency: 10 }, async (entities) => {
    await entities.limitQueue(Jobs, { concurrency: 2, limit: 5 });
    for (const group of ["a", "b", "c"]) await entities.limitQueue(Jobs, { groupLimit: 1 }, { group });
    for (const group of ["c", "d"]) await entities.pauseQueue(Jobs, { group });
    const { views } = durableStoresOf(entities.system);
    const { status: _, ...details } = await [...views][0]!.queue("job");
    assertEquals(details, {
      hosted: { concurrency: 10, limit: Infinity, groupLimit: Infinity },
      pausedGroups: 2,
      overriddenGroups: 3,
      countAgeMs: 0,
      hasGroups: true,
    });
    assertEquals(await new StoreFigures(views).ofQueues("overrideCount"), new Map([["job", 5]]));
  }));
