// What a backfill starts, reports and refuses.

import { assertEquals, assertRejects } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import type { Entities } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { onlyShared, sharedStoreOf } from "../../durable/engines.ts";
import { at, type Code, Jobs, live, newWorld } from "../jobs.ts";
import { HOUR } from "../stories.ts";

const MINUTE = 60_000;
const DAY = 24 * HOUR;
const hourly = { cron: "0 * * * *" };
const scheduleOf = (entities: Entities) => entities.schedule(Jobs, "s");

const failing: Code = (_, { step }) => step("send", () => Promise.reject(new Rejection("The disk is full")));

/** Code that notes the hour for which it was scheduled, and then takes `ms`. */
function noting(hours: number[], ms: number): Code {
  return async (_, { step, sleep, scheduledAt }) => {
    await step("note", () => void hours.push(scheduledAt! / HOUR));
    await sleep(ms);
  };
}

test("a backfill reports the failures of the runs that it starts, and not those that were reported before", async () => {
  const failures: UnobservedFailure[] = [];
  await live(failing, async (_, clock, entities) => {
    const schedule = scheduleOf(entities);
    const reportsOf = async (from: number, to: number) => {
      failures.length = 0;
      await schedule.backfill(from, to);
      await clock.advance(MINUTE);
      return failures.length;
    };
    await schedule.set(hourly);
    await clock.advance(2.5 * HOUR);
    await schedule.pause();
    const scheduled = failures.length;
    const repeated = await reportsOf(HOUR, 2 * HOUR);
    const withGap = await reportsOf(0, 2 * HOUR);
    await at(entities, `s@${new Date(HOUR).toISOString()}`).delete();
    const afterDelete = await reportsOf(0, 2 * HOUR);
    assertEquals(
      { scheduled, repeated, withGap, afterDelete },
      { scheduled: 2, repeated: 0, withGap: 1, afterDelete: 1 },
    );
    assertEquals((await schedule.status())!.running, []);
  }, { failures });
});

test("a scheduled time whose key has already failed is reported", async () => {
  using _log = recordLog();
  const failures: UnobservedFailure[] = [];
  await live(failing, async (_, clock, entities) => {
    await at(entities, `s@${new Date(HOUR).toISOString()}`).start(undefined);
    await scheduleOf(entities).set(hourly);
    await clock.advance(MINUTE);
    failures.length = 0;
    await clock.advance(HOUR);
  }, { failures });
  assertEquals(failures.length, 1);
});

for (const isShared of [false, true]) {
  test(`result() waits for deleted runs that a backfill will repeat${isShared ? ", in a shared store" : ""}`, async () => {
    const clock = new ManualClock(2.5 * HOUR);
    const store = isShared ? onlyShared(sharedStoreOf(new AuditedStore(), clock)) : new AuditedStore();
    await live((_, { sleep }) => sleep(1_000).then(() => "sent"), async (_, __, entities) => {
      const schedule = scheduleOf(entities);
      await schedule.set(hourly);
      const keys = await schedule.backfill(0, 2 * HOUR);
      await clock.advance(5_000);
      for (const key of keys) await at(entities, key).delete();
      await schedule.backfill(HOUR, 2 * HOUR);
      const results = Promise.all(keys.map((key) => at(entities, key).result().catch(() => "deleted")));
      await clock.advance(5_000);
      assertEquals(await results, ["deleted", "sent", "sent"]);
    }, { store, clock });
  });

  test(`a backfill queues only the times whose runs have not ended${isShared ? ", in a shared store" : ""}`, async () => {
    const clock = new ManualClock(9.5 * HOUR);
    const store = isShared ? onlyShared(sharedStoreOf(new AuditedStore(), clock)) : new AuditedStore();
    const hours: number[] = [];
    await live(noting(hours, 1_000), async (_, __, entities) => {
      const schedule = scheduleOf(entities);
      await schedule.set(hourly);
      await schedule.backfill(HOUR, 8 * HOUR);
      await clock.advance(MINUTE);
      // This stores the key of a workflow that has not started.
      await at(entities, `s@${new Date(9 * HOUR).toISOString()}`).send({ type: "note" } as never, { early: true });
      const keys = await schedule.backfill(0, 9 * HOUR);
      const { running, waiting } = (await schedule.status())!;
      assertEquals({ times: keys.length, running, waiting }, { times: 10, running: [keys[0]!], waiting: 1 });
      await clock.advance(MINUTE);
      assertEquals(hours, [1, 2, 3, 4, 5, 6, 7, 8, 0, 9]);
    }, { store, clock });
  });
}

test("a backfill in a pause also starts the waiting runs of its range, in the order of their times", async () => {
  const hours: number[] = [];
  await live(noting(hours, 3.5 * HOUR), async (_, clock, entities) => {
    const schedule = scheduleOf(entities);
    await schedule.set({ ...hourly, busy: "wait" });
    await clock.advance(4.2 * HOUR);
    await schedule.pause();
    await schedule.backfill(0, 3 * HOUR);
    await clock.advance(DAY);
    assertEquals({ hours, waiting: (await schedule.status())!.waiting }, { hours: [1, 0, 2, 3], waiting: 1 });
  });
});

test("a pause holds the waiting runs that an earlier backfill has covered", async () => {
  const hours: number[] = [];
  const world = newWorld();
  const code = noting(hours, 5 * MINUTE);
  await live(code, (_, __, entities) => scheduleOf(entities).set({ ...hourly, missed: "all" }), world);
  await world.clock.advance(3 * HOUR + MINUTE);
  await live(code, async (_, clock, entities) => {
    await clock.advance(1_000);
    await scheduleOf(entities).backfill(HOUR, clock.now());
    await scheduleOf(entities).pause();
    await clock.advance(20 * MINUTE);
    assertEquals(hours, [1]);
    await scheduleOf(entities).resume();
    await clock.advance(20 * MINUTE);
    assertEquals(hours, [1, 2, 3]);
  }, world);
});

const NOW = Date.UTC(2027, 2, 1);

test("backfill() rejects a Unix time in seconds at either end", async () => {
  await live(noting([], DAY), async (_, __, entities) => {
    const schedule = scheduleOf(entities);
    await schedule.set({ cron: "0 0 1 * *" });
    for (const [from, to] of [[(NOW - 7 * DAY) / 1_000, NOW], [0, NOW / 1_000]] as const) {
      await assertRejects(() => schedule.backfill(from, to), RangeError, "multiply seconds by 1,000");
    }
  }, { clock: new ManualClock(NOW) });
});

for (
  const [name, now, from, to] of [
    ["the first days of 1970", NOW, 0, 2 * DAY],
    ["the year 2005", NOW, Date.UTC(2005, 0, 1), Date.UTC(2005, 0, 3)],
    ["Dates whose numbers look like seconds", NOW, new Date(20 * DAY), new Date(22 * DAY)],
    ["numbers that look like seconds, on a clock that started at 0", 30 * DAY, 0, 2 * DAY],
  ] as const
) {
  test(`backfill() accepts ${name}`, async () => {
    await live(noting([], DAY), async (_, __, entities) => {
      await scheduleOf(entities).set({ cron: "@daily" });
      assertEquals((await scheduleOf(entities).backfill(from, to)).length, 3);
    }, { clock: new ManualClock(now) });
  });
}
