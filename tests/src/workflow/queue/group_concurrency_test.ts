// The option `groupConcurrency`, and its overrides.

import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { workflow } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { at, type Code, Jobs } from "../jobs.ts";
import { Meter, MINUTE, SECOND, startJobs } from "./meter.ts";

test("groupConcurrency limits each group, within the concurrency of the queue", () => {
  const meter = new Meter(new AuditedStore());
  return meter.live({ concurrency: 5, groupConcurrency: 2 }, async (entities, clock) => {
    await startJobs(entities, { a: 6, b: 6, c: 6 });
    await clock.advance(MINUTE);
    assertEquals(
      { a: meter.peak("a"), b: meter.peak("b"), c: meter.peak("c"), all: meter.peak(), count: meter.count() },
      { a: 2, b: 2, c: 2, all: 5, count: 18 },
    );
  });
});

test("jobs that keep failing do not block their group under groupConcurrency, and their retries obey it", async () => {
  using _quiet = recordLog();
  const meter = new Meter();
  const code: Code = (tenant, { key, step }) =>
    step("work", async () => {
      await meter.work(tenant);
      if (key.startsWith("failing")) throw new Error("503");
    });
  await meter.live({ groupConcurrency: 2 }, async (entities, clock) => {
    for (const n of [1, 2, 3]) await at(entities, `failing-${n}`).start("a");
    await startJobs(entities, { a: 10 });
    await clock.advance(MINUTE);
    const done = await Array.fromAsync(entities.list(Jobs, { status: "done" }));
    assertEquals({ done: done.length, peak: meter.peak() }, { done: 10, peak: 2 });
  }, code);
});

test("a parent that waits for a child in its group leaves it the slot of groupConcurrency", () => {
  const meter = new Meter();
  const code: Code = async (tenant, { call, key, step }) => {
    if (key === "parent") await Promise.all(["x", "y"].map((child) => call(Jobs, child, tenant)));
    await step("work", () => meter.work(tenant));
  };
  return meter.live({ groupConcurrency: 1 }, async (entities, clock) => {
    await at(entities, "parent").start("a");
    await clock.advance(MINUTE);
    assertEquals({ count: meter.count(), peak: meter.peak() }, { count: 3, peak: 1 });
  }, code);
});

test("limitQueue() overrides groupConcurrency for all groups and for one, also after a restart", async () => {
  const meter = new Meter();
  await meter.live({ groupConcurrency: 1 }, async (entities) => {
    await entities.limitQueue(Jobs, { groupConcurrency: 2 });
    await entities.limitQueue(Jobs, { groupConcurrency: Infinity }, { group: "paid" });
  });
  await meter.live({ groupConcurrency: 1 }, async (entities, clock) => {
    await startJobs(entities, { paid: 6, free: 6 });
    await clock.advance(MINUTE);
    assertEquals({ paid: meter.peak("paid"), free: meter.peak("free") }, { paid: 6, free: 2 });
    const { groupConcurrency, groups } = await entities.queue(Jobs, { group: "paid" });
    assertEquals(
      { groupConcurrency, ofPaid: groups[0]!.overrides },
      { groupConcurrency: 2, ofPaid: { groupConcurrency: Infinity } },
    );
    await entities.limitQueue(Jobs, { groupConcurrency: null });
    assertEquals((await entities.queue(Jobs)).groupConcurrency, 1);
  });
});

test("a raised groupConcurrency immediately begins the jobs of a full group", async () => {
  for (const options of [{}, { group: "a" }]) {
    const meter = new Meter();
    await meter.live({ groupConcurrency: 1 }, async (entities, clock) => {
      await startJobs(entities, { a: 5 });
      await clock.advance(SECOND / 4);
      await entities.limitQueue(Jobs, { groupConcurrency: 3 }, options);
      await clock.advance(SECOND / 4);
      assertEquals(meter.count(), 3);
      await clock.advance(MINUTE);
    });
  }
});

test("groupConcurrency is refused without the option group", () => {
  return new Meter().live({ group: undefined }, async (entities) => {
    const Others = workflow("other", () => Promise.resolve());
    assertThrows(() => entities.host(Others, { queue: { groupConcurrency: 1 } }), TypeError, "needs queue.group");
    await assertRejects(() => entities.limitQueue(Jobs, { groupConcurrency: 1 }), TypeError, "queue.group");
  });
});
