// The option `group` of `limitQueue`, `pauseQueue`, `resumeQueue` and `queue`.

import { assert, assertEquals, assertGreater, assertLess, assertRejects } from "@std/assert";
import { ROWS_PER_READ_MAX } from "../../../../src/durable/collection/limits.ts";
import { type Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { QUEUE_SEARCH_MAX, QUEUE_SWEEP_ROWS } from "../../../../src/workflow/queue/limits.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore, killEverywhere } from "../../../support/audited.ts";
import { longTest } from "../../../support/long.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { at, type Code, delay, Jobs } from "../jobs.ts";
import { HOUR, sample } from "../stories.ts";
import { awaitEnds, fill, keysUpTo, play } from "./distant.ts";
import { Meter, MINUTE, SECOND, startJobs } from "./meter.ts";

const groupsOf = async (entities: Entities, group?: string | number) =>
  (await entities.queue(Jobs, group === undefined ? {} : { group })).groups;

test("a group's override outranks the queue's, which outranks the hosted option", () => {
  const meter = new Meter();
  return meter.live({ groupLimit: 1 }, async (entities, clock) => {
    await entities.limitQueue(Jobs, { groupLimit: 4 }, { group: "paid" });
    await entities.limitQueue(Jobs, { groupLimit: 1 }, { group: "noisy" });
    await startJobs(entities, { paid: 8, free: 4, noisy: 3 });
    await entities.limitQueue(Jobs, { groupLimit: 2 });
    await clock.advance(4 * SECOND);
    assertEquals(["paid", "free", "noisy"].map((tenant) => meter.peak(tenant)), [4, 2, 1]);
    const overrides = { groupLimit: 4 };
    assertEquals(await groupsOf(entities, "paid"), [{ name: "paid", running: 0, waiting: 0, overrides }]);
  });
});

test("a group's own rate keeps what it has used when its count changes, and a shorter period forgets it", () => {
  const meter = new Meter(new AuditedStore());
  return meter.live({ groupRate: { count: 2, per: SECOND } }, async (entities, clock) => {
    const allow = (count: number) => entities.limitQueue(Jobs, { groupRate: { count, per: HOUR } }, { group: "trial" });
    await allow(3);
    await startJobs(entities, { trial: 8, other: 4 });
    await clock.advance(MINUTE);
    assertEquals({ trial: meter.count("trial"), other: meter.count("other") }, { trial: 3, other: 4 });
    await allow(4);
    await clock.advance(MINUTE);
    assertEquals(meter.count("trial"), 4);
    meter.reset();
    await entities.limitQueue(Jobs, { groupRate: null }, { group: "trial" });
    await clock.advance(3 * SECOND);
    assertEquals({ count: meter.count(), rate: meter.mostIn(SECOND) }, { count: 4, rate: 2 });
  });
});

test("a longer period of a group's rate grants no fresh quota, and counts from the earlier admissions", () => {
  const meter = new Meter(new AuditedStore());
  return meter.live({ groupRate: { count: 3, per: HOUR } }, async (entities, clock) => {
    await startJobs(entities, { spammer: 9, other: 9 });
    for (const per of [2 * HOUR, 4 * HOUR]) {
      await clock.advance(MINUTE);
      await entities.limitQueue(Jobs, { groupRate: { count: 3, per } }, { group: "spammer" });
    }
    await clock.advance(4 * HOUR - 3 * MINUTE);
    assertEquals({ spammer: meter.count("spammer"), other: meter.count("other") }, { spammer: 3, other: 9 });
    await clock.advance(2 * MINUTE);
    assertEquals(meter.count("spammer"), 6);
  });
});

test("a group that returns to the queue's rate keeps the admissions within that period", () => {
  const meter = new Meter();
  return meter.live({ groupRate: { count: 2, per: HOUR } }, async (entities, clock) => {
    await entities.limitQueue(Jobs, { groupRate: { count: 2, per: 24 * HOUR } }, { group: "a" });
    await at(entities, "early").start("a");
    await clock.advance(2 * HOUR);
    await startJobs(entities, { a: 5 });
    await clock.advance(MINUTE);
    await entities.limitQueue(Jobs, { groupRate: null }, { group: "a" });
    await clock.advance(HOUR - 2 * MINUTE);
    assertEquals(meter.count(), 3);
    await clock.advance(1.5 * MINUTE);
    assertEquals(meter.count(), 4);
  });
});

test("a new period of the queue's groupRate leaves the window of a group's own rate as it is", () => {
  const meter = new Meter();
  return meter.live({ groupRate: { count: 1, per: HOUR } }, async (entities, clock) => {
    await entities.limitQueue(Jobs, { groupRate: { count: 2, per: HOUR } }, { group: "paid" });
    await startJobs(entities, { paid: 4 });
    await clock.advance(MINUTE);
    await entities.limitQueue(Jobs, { groupRate: { count: 1, per: SECOND } });
    await clock.advance(MINUTE);
    assertEquals(meter.count(), 2);
  });
});

test("a new period counts all admissions of a group that has more than one turn can move", () => {
  const count = 2 * QUEUE_SWEEP_ROWS + 20;
  let begun = 0;
  return new Meter(new MemoryStore()).live({ groupRate: { count, per: MINUTE } }, async (entities, clock) => {
    await startJobs(entities, { a: count + 5 });
    await clock.advance(SECOND);
    await entities.limitQueue(Jobs, { groupRate: { count: count + 2, per: HOUR } }, { group: "a" });
    for (const ms of [SECOND, 10 * MINUTE]) {
      await clock.advance(ms);
      assertEquals(begun, count + 2);
    }
  }, () => Promise.resolve(begun++));
});

test("one group can have a rate in a queue without groupRate", () => {
  const meter = new Meter();
  return meter.live({}, async (entities, clock) => {
    await entities.limitQueue(Jobs, { groupRate: { count: 2, per: MINUTE } }, { group: "slow" });
    await startJobs(entities, { slow: 5, fast: 5 });
    await clock.advance(1.5 * MINUTE);
    assertEquals({ slow: meter.count("slow"), fast: meter.count("fast") }, { slow: 4, fast: 5 });
  });
});

test("short jobs do not exceed their group's own rate", () => {
  const meter = new Meter();
  const code: Code = (tenant, { step }) => step("work", () => meter.work(tenant, 10));
  return meter.live({ concurrency: 2 }, async (entities, clock) => {
    await entities.limitQueue(Jobs, { groupRate: { count: 5, per: MINUTE } }, { group: "slow" });
    await startJobs(entities, { slow: 15, fast: 15 });
    await clock.advance(MINUTE / 2);
    assertEquals({ slow: meter.count("slow"), fast: meter.count("fast") }, { slow: 5, fast: 15 });
  }, code);
});

test("a group that a new period moves to a full rate window does not block other groups", () => {
  const meter = new Meter();
  return meter.live({ groupRate: { count: 1, per: HOUR } }, async (entities, clock) => {
    await at(entities, "first").start("full");
    await clock.advance(MINUTE);
    await entities.pauseQueue(Jobs);
    const groupRate = { count: 1, per: 2 * HOUR };
    await entities.limitQueue(Jobs, { groupRate }, { group: "full" });
    await startJobs(entities, { full: 1, other: 1 });
    await clock.advance(MINUTE);
    await entities.limitQueue(Jobs, { groupRate });
    await entities.resumeQueue(Jobs);
    await clock.advance(MINUTE);
    assertEquals({ full: meter.count("full"), other: meter.count("other") }, { full: 1, other: 1 });
  });
});

test('busy: "skip" uses the groupLimit of the group', () => {
  const meter = new Meter();
  return meter.live({ groupLimit: 1, busy: "skip" }, async (entities, clock) => {
    await entities.limitQueue(Jobs, { groupLimit: 2 }, { group: "paid" });
    await startJobs(entities, { paid: 3, free: 3 });
    await clock.advance(MINUTE);
    assertEquals({ paid: meter.count("paid"), free: meter.count("free") }, { paid: 2, free: 1 });
  });
});

test("a job that was paused when the rate admitted it obeys the pause of its group once it is resumed", () => {
  const meter = new Meter();
  return meter.live({ rate: { count: 1, per: MINUTE } }, async (entities, clock) => {
    for (const key of ["first", "second"]) await at(entities, key).start("a");
    await at(entities, "second").pause();
    await clock.advance(2 * MINUTE);
    await entities.pauseQueue(Jobs, { group: "a" });
    await at(entities, "second").resume();
    await clock.advance(2 * MINUTE);
    assertEquals(meter.count(), 1);
    await entities.resumeQueue(Jobs, { group: "a" });
    await clock.advance(MINUTE);
    assertEquals(meter.count(), 2);
  });
});

test("the pause of a group and the pause of its queue are independent", () => {
  const meter = new Meter();
  return meter.live({}, async (entities, clock) => {
    await entities.pauseQueue(Jobs, { group: "debtor" });
    assertEquals(await entities.resumeQueue(Jobs), false);
    await entities.pauseQueue(Jobs);
    await startJobs(entities, { debtor: 1, other: 1 });
    assertEquals(await entities.resumeQueue(Jobs, { group: "other" }), false);
    await clock.advance(MINUTE);
    assertEquals(meter.count(), 0);
    await entities.resumeQueue(Jobs);
    await clock.advance(MINUTE);
    assertEquals({ debtor: meter.count("debtor"), other: meter.count("other") }, { debtor: 0, other: 1 });
    assertEquals(await groupsOf(entities), [{ name: "debtor", running: 0, waiting: 1, isPaused: true }]);
  });
});

test("with a concurrency, a group's timed pause holds its retries and children until the later end", async () => {
  using _quiet = recordLog();
  const meter = new Meter(new AuditedStore());
  const code: Code = async (tenant, { call, key, step }) => {
    if (key.startsWith("parent") && !key.includes(".")) {
      for (const n of keysUpTo(4)) await call(Jobs, `${key}.${n}`, tenant);
    }
    await step("work", async () => {
      await meter.work(tenant);
      if (key === "failing" && meter.world.clock.now() < HOUR) throw new Error("429");
    });
  };
  await meter.live({ concurrency: 5 }, async (entities, clock) => {
    for (const key of ["failing", "parent"]) await at(entities, key).start("7");
    await clock.advance(1.5 * SECOND);
    const pause = (until: number) => entities.pauseQueue(Jobs, { group: 7, until });
    const replies = [await pause(1), await pause(HOUR), await pause(2 * HOUR), await pause(HOUR)];
    assertEquals(replies, [false, true, false, false]);
    meter.reset();
    await clock.advance(MINUTE);
    await at(entities, "parent of 8").start("8");
    await clock.advance(MINUTE);
    assertEquals({ paused: meter.count("7"), other: meter.count("8") }, { paused: 0, other: 5 });
    assertEquals((await groupsOf(entities, 7))[0]!.pausedUntil, 2 * HOUR);
  }, code);
  await meter.live({ concurrency: 5 }, async (entities, clock) => {
    await clock.advance(2 * HOUR - 1 - clock.now());
    assertEquals(meter.count("7"), 0);
    await clock.advance(MINUTE);
    assertEquals(await entities.count(Jobs, { status: "done" }), 11);
    assertEquals(await groupsOf(entities), []);
  }, code);
});

test("a group's pause also holds the children of its running job, without a concurrency", () => {
  const meter = new Meter();
  const code: Code = async (tenant, { call, key, step }) => {
    await step("work", () => meter.work(tenant));
    if (key === "parent") await call(Jobs, "child", tenant);
  };
  return meter.live({ limit: 1 }, async (entities, clock) => {
    await at(entities, "parent").start("a");
    await clock.advance(SECOND / 2);
    await entities.pauseQueue(Jobs, { group: "a" });
    await clock.advance(MINUTE);
    assertEquals(meter.count(), 1);
    await entities.resumeQueue(Jobs, { group: "a" });
    await clock.advance(MINUTE);
    assertEquals((await at(entities, "parent").status()).kind, "done");
  }, code);
});

test("a group's timed pause and its override survive a kill at any commit", async () => {
  const code: Code = () => Promise.resolve(Math.round(Date.now() / HOUR));
  await killEverywhere({
    async run(entities) {
      entities.host(Jobs, code, { queue: { concurrency: 2, group: String } });
      await entities.limitQueue(Jobs, { groupRate: { count: 1, per: HOUR } }, { group: "a" });
      await entities.pauseQueue(Jobs, { group: "a", until: new Date(2 * HOUR) });
      for (const key of ["first", "second"]) await at(entities, key).start("a");
      const hours = [await at(entities, "first").result(), await at(entities, "second").result()].join();
      // A kill between the booking of a job and its grant leaves that hour unused.
      assert(["2,3", "2,4", "3,4"].includes(hours), hours);
    },
  }, sample());
});

test("short jobs obey the pause of their group, and a lowered concurrency", async () => {
  for (const change of ["pause", "limit"]) {
    const meter = new Meter();
    await play(async ({ entities, clock }) => {
      const group = (key: unknown) => Number(key) % 2 === 0 ? "even" : "odd";
      const code: Code = (key, { step }) => step("work", () => meter.work(group(key), 20));
      entities.host(Jobs, code, { queue: { concurrency: 4, group } });
      await fill(entities, keysUpTo(80));
      await entities.resumeQueue(Jobs);
      while (meter.count() < 30) await delay(clock, 5);
      if (change === "pause") await entities.pauseQueue(Jobs, { group: "odd" });
      else await entities.limitQueue(Jobs, { concurrency: 2 });
      await delay(clock, 15);
      meter.reset();
      await delay(clock, 300);
      assertGreater(meter.count("even"), 0);
      if (change === "pause") assertEquals(meter.count("odd"), 0);
      else assertEquals(meter.peak(), 2);
      await entities.resumeQueue(Jobs, { group: "odd" });
      await awaitEnds(entities, keysUpTo(80));
    }, meter.world);
  }
});

test("oldestMs leaves paused groups out, even behind a long paused backlog", () =>
  new Meter().live({}, async (entities, clock) => {
    await entities.pauseQueue(Jobs, { group: "debtor" });
    await entities.pauseQueue(Jobs);
    await startJobs(entities, { debtor: QUEUE_SEARCH_MAX + 1 });
    await clock.advance(HOUR);
    assertEquals((await entities.queue(Jobs)).oldestMs, 0);
    await startJobs(entities, { other: 1 });
    await clock.advance(MINUTE);
    const { oldestMs, waiting } = await entities.queue(Jobs);
    assertEquals({ oldestMs, waiting }, { oldestMs: MINUTE, waiting: QUEUE_SEARCH_MAX + 2 });
  }));

test("queue() lists paused groups first, and releasing what it lists finds all groups, also shortened ones", () =>
  new Meter().live({}, async (entities) => {
    for (const group of keysUpTo(25)) await entities.limitQueue(Jobs, { groupLimit: 2 }, { group });
    await entities.pauseQueue(Jobs, { group: "z".repeat(200) });
    assertEquals((await groupsOf(entities))[0]!.isPaused, true);
    const counts: number[] = [];
    for (let listed = await groupsOf(entities); listed.length > 0; listed = await groupsOf(entities)) {
      counts.push(listed.length);
      for (const { name: group } of listed) {
        await entities.resumeQueue(Jobs, { group });
        await entities.limitQueue(Jobs, { groupLimit: null }, { group });
      }
    }
    assertEquals(counts, [20, 6]);
  }));

test("a group that is not a name is rejected, and never stands for the whole queue", () =>
  new Meter().live({}, async (entities) => {
    for (const group of [undefined, null, NaN, { id: 1 }] as never[]) {
      await assertRejects(() => entities.pauseQueue(Jobs, { group }), TypeError, "pass a string or a number");
      assertEquals(await entities.pauseQueue(Jobs), true);
      await assertRejects(() => entities.resumeQueue(Jobs, { group }), TypeError, "pass a string or a number");
      assertEquals(await entities.resumeQueue(Jobs), true);
    }
  }));

test("a kind without queue.group rejects a group, except to release it", () =>
  new Meter().live({}, async (entities) => {
    const Ungrouped = workflow("ungrouped", () => Promise.resolve());
    entities.host(Ungrouped, { queue: {} });
    const calls = [
      () => entities.queue(Ungrouped, { group: "a" }),
      () => entities.pauseQueue(Ungrouped, { group: "a" }),
      () => entities.limitQueue(Ungrouped, { groupLimit: 1 }, { group: "a" }),
      () => entities.limitQueue(Ungrouped, { groupRate: { count: 1, per: 9 } }),
    ];
    for (const call of calls) await assertRejects(call, TypeError, "host the kind with queue.group");
    assertEquals(await entities.resumeQueue(Ungrouped, { group: "a" }), false);
    assertEquals(await entities.limitQueue(Ungrouped, { groupLimit: null }, { group: "a" }), false);
  }));

/** Pauses `count` groups that have a waiting job each, and changes the queue's `groupLimit` after a restart. */
async function assertSweepLoadsInBulk(count: number): Promise<void> {
  const world = { store: new MemoryStore({ forgets: false }), clock: new ManualClock() };
  const host = (entities: Entities) => entities.host(Jobs, () => Promise.resolve(), { queue: { group: String } });
  const keys = keysUpTo(count);
  await play(async ({ entities, clock }) => {
    host(entities);
    await Promise.all(keys.map((group) => entities.pauseQueue(Jobs, { group })));
    await Promise.all(keys.map((key) => at(entities, key).start(key)));
    while ((await entities.queue(Jobs)).waiting < count) await delay(clock, 10);
  }, world);
  await play(async ({ entities, clock, loads }) => {
    host(entities);
    await entities.limitQueue(Jobs, { groupLimit: 1 });
    await delay(clock, 10 * SECOND);
    assertLess(loads.size, 10 * Math.ceil(count / QUEUE_SWEEP_ROWS));
    loads.clear();
    await Promise.all(keys.map((group) => entities.resumeQueue(Jobs, { group })));
    assertLess(loads.size, count / 4);
    await awaitEnds(entities, keys);
  }, world);
}

test("a change of the queue's groupLimit, and resuming many groups, take few round trips", () =>
  assertSweepLoadsInBulk(60));

longTest(
  "a change of the queue's groupLimit sweeps thousands of groups with rules in batches",
  () => assertSweepLoadsInBulk(5 * QUEUE_SWEEP_ROWS),
);

longTest("resuming a group releases more children than one turn can read", async () => {
  const meter = new Meter();
  const count = ROWS_PER_READ_MAX + 1;
  const code: Code = async (tenant, { call, key, sleep }) => {
    if (key.endsWith("child")) return;
    await sleep(HOUR);
    await call(Jobs, `${key} child`, tenant);
  };
  await meter.live({ concurrency: 100 }, async (entities, clock) => {
    await startJobs(entities, { a: count });
    await clock.advance(MINUTE);
    await entities.pauseQueue(Jobs, { group: "a" });
    await clock.advance(2 * HOUR);
    const { waiting } = await entities.queue(Jobs);
    assertEquals({ waiting, done: await entities.count(Jobs, { status: "done" }) }, { waiting: count, done: 0 });
    await entities.resumeQueue(Jobs, { group: "a" });
    await clock.advance(HOUR);
    assertEquals(await entities.count(Jobs, { status: "done" }), 2 * count);
  }, code);
});
