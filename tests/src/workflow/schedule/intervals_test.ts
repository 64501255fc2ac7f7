// Schedules with the options `every`, `from` and `until`.

import { assertEquals, assertRejects } from "@std/assert";
import type { UnobservedFailure } from "../../../../mod.ts";
import { type Entities, MemoryStore, type ScheduleRules } from "../../../../src/durable/mod.ts";
import { backendOf } from "../../../../src/store/store.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore, killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Jobs, live } from "../jobs.ts";
import { HOUR, sample } from "../stories.ts";

const MINUTE = 60_000;
const DAY = 24 * HOUR;
const MIDNIGHT = Date.UTC(2027, 2, 1);

const scheduleOf = (entities: Entities) => entities.schedule(Jobs, "s");
const minuteOf = (time: number) => new Date(time).toISOString().slice(11, 16);

/** A store and a clock for several processes, and code that notes the scheduled time of each run. */
function newSensor(now = MIDNIGHT) {
  const runs: string[] = [];
  const code: Code = (_, { step, scheduledAt }) => step("read", () => void runs.push(minuteOf(scheduledAt!)));
  return { runs, code, world: { store: new AuditedStore(), clock: new ManualClock(now) } };
}

test("an interval runs from its first date to its last, including both", async () => {
  const { runs, code, world } = newSensor();
  const from = MIDNIGHT + 10 * MINUTE;
  const until = from + 3 * HOUR;
  await live(code, async (_, clock, entities) => {
    await scheduleOf(entities).set({ every: 90 * MINUTE, from: new Date(from), until: until + 0.5, input: "K" });
    assertEquals(await scheduleOf(entities).status(), {
      ...{ cron: "@every 5400s", every: 90 * MINUTE, from, until, timeZone: "UTC", busy: "skip", missed: "last" },
      ...{ input: "K", isPaused: false, next: from, running: [], waiting: 0, skipped: 0 },
    });
    await clock.advance(DAY);
    assertEquals(runs, ["00:10", "01:40", "03:10"]);
    assertEquals((await scheduleOf(entities).status())!.last!.key, "s@2027-03-01T03:10:00.000Z");
  }, world);
});

test("an ended schedule has no timer, can still be triggered, and continues with a later last date", async () => {
  const { runs, code, world } = newSensor();
  await live(code, async (_, clock, entities) => {
    const schedule = scheduleOf(entities);
    const storedTimers = async () =>
      (await backendOf(world.store).exclusive!.load("cinema.schedule/job/s")).timers.map(({ name }) => name);
    await schedule.set({ every: HOUR, until: MIDNIGHT + HOUR });
    assertEquals(await storedTimers(), ["tick"]);
    await clock.advance(2.5 * HOUR);
    const status = (await schedule.status())!;
    assertEquals(
      { hasNext: "next" in status, isPaused: status.isPaused, timers: await storedTimers() },
      { hasNext: false, isPaused: false, timers: [] },
    );
    await at(entities, await schedule.trigger()).result();
    await schedule.set({ every: HOUR, until: MIDNIGHT + 4 * HOUR, missed: "all" });
    await clock.advance(DAY);
    assertEquals(runs, ["01:00", "02:30", "03:00", "04:00"]);
  }, world);
});

test("the dates of a cron expression limit its runs and its backfills, until set() removes them", async () => {
  const { runs, code, world } = newSensor();
  const times = { cron: "0 1-6 * * *", timeZone: "Europe/Berlin" };
  await live(code, async (_, clock, entities) => {
    const schedule = scheduleOf(entities);
    await schedule.set({ ...times, from: MIDNIGHT + 2 * HOUR, until: MIDNIGHT + 3 * HOUR });
    await clock.advance(4.5 * HOUR);
    assertEquals((await schedule.status())!.cron, times.cron);
    assertEquals((await schedule.backfill(MIDNIGHT - DAY, MIDNIGHT + DAY)).length, 2);
    await schedule.set(times);
    await clock.advance(2 * HOUR);
    assertEquals(runs, ["02:00", "03:00", "05:00"]);
    assertEquals("until" in (await schedule.status())!, false);
  }, world);
});

for (
  const [name, from, expected] of [
    ["has passed just before set() still runs", MIDNIGHT + 5 * MINUTE, ["00:05", "01:35"]],
    ["is a minute old only fixes the phase", MIDNIGHT + 4 * MINUTE, ["01:34"]],
    ["is long ago only fixes the phase", Date.UTC(2001, 0, 1, 0, 40), ["00:40"]],
    ["is 0 counts from 1970", 0, ["01:30"]],
  ] as const
) {
  test(`a first date that ${name}`, async () => {
    const { runs, code, world } = newSensor(MIDNIGHT + 5 * MINUTE + 20);
    await live(code, async (_, clock, entities) => {
      await scheduleOf(entities).set({ every: 90 * MINUTE, from, missed: "all" });
      await clock.advance(2 * HOUR);
    }, world);
    assertEquals(runs, [...expected]);
  });
}

test("a changed interval applies from now on, also if its unchanged first date is recent", async () => {
  const { runs, code, world } = newSensor();
  await live(code, async (_, clock, entities) => {
    await scheduleOf(entities).set({ every: HOUR, from: MIDNIGHT });
    await clock.advance(45_000);
    await scheduleOf(entities).set({ every: 30_000, from: MIDNIGHT });
    await clock.advance(1_000);
  }, world);
  assertEquals(runs, ["00:00"]);
});

test("a program that calls set() at each start runs each time once, and starts after the last date", async () => {
  const { runs, code, world } = newSensor(MIDNIGHT + 7 * MINUTE);
  const options = { every: 90 * MINUTE, until: MIDNIGHT + 4 * HOUR };
  for (let start = 0; start < 8; start++) {
    await live(code, (_, clock, entities) => scheduleOf(entities).set(options).then(() => clock.advance(HOUR)), world);
  }
  await live(code, (_, __, entities) => entities.schedule(Jobs, "new").set(options), world);
  assertEquals(runs, ["01:30", "03:00"]);
});

test("an interval runs each time once, after a kill at any commit", async () => {
  let runs = new Map<string, number>();
  await killEverywhere({
    before: () => runs = new Map(),
    run: async (entities) => {
      entities.host(
        Jobs,
        (_, { step, scheduledAt }) => step("read", (ctx) => void runs.set(ctx.idempotencyKey, scheduledAt! / HOUR)),
      );
      await scheduleOf(entities).set({ every: 1.5 * HOUR, from: HOUR, until: 5 * HOUR });
    },
    after: () => assertEquals([...runs.values()], [1, 2.5, 4]),
  }, sample());
});

/** All that a schedule does and reports through slow runs, downtime, a pause and a backfill. */
async function observe(options: { cron: string } | { every: number }): Promise<unknown[]> {
  const seen: unknown[] = [];
  const failures: UnobservedFailure[] = [];
  const world = { store: new MemoryStore({ forgets: false }), clock: new ManualClock(MIDNIGHT), failures };
  const code: Code = async (_, { sleep, step, key }) => {
    await step("begin", () => void seen.push(`${key} at ${minuteOf(world.clock.now())}`));
    await sleep(25 * MINUTE);
  };
  await live(code, (_, clock, entities) => scheduleOf(entities).set(options).then(() => clock.advance(HOUR)), world);
  await world.clock.advance(63 * MINUTE);
  await live(code, async (_, clock, entities) => {
    const schedule = scheduleOf(entities);
    for (const act of [() => schedule.pause(), () => schedule.backfill(MIDNIGHT - HOUR, MIDNIGHT), schedule.resume]) {
      await clock.advance(43 * MINUTE);
      seen.push(await act(), { ...await schedule.status(), cron: undefined, every: undefined });
    }
    await clock.advance(HOUR);
  }, world);
  return [...seen, ...failures.map(({ error }) => `${error}`)];
}

for (
  const policies of [
    { busy: "skip", missed: "last" },
    { busy: "wait", missed: "all" },
    { busy: "replace", missed: "all" },
    { busy: "allow", missed: "none" },
  ] satisfies Partial<ScheduleRules>[]
) {
  test(`an interval with busy: "${policies.busy}" behaves like the same times in a cron expression`, async () => {
    assertEquals(
      await observe({ every: 20 * MINUTE, ...policies }),
      await observe({ cron: "*/20 * * * *", ...policies }),
    );
  });
}

test("set() rejects seconds, durations for dates and conflicting options, and changes nothing", async () => {
  const { code, world } = newSensor();
  await live(code, async (_, __, entities) => {
    const schedule = scheduleOf(entities);
    await schedule.set({ every: DAY });
    for (const every of [0, -1_000, 300, 3_600, 86_400, NaN, Infinity, MIDNIGHT]) {
      await assertRejects(() => schedule.set({ every }), RangeError, "The interval is in ms");
    }
    for (
      const [options, ErrorClass, text] of [
        [{ every: "5m" }, TypeError, "Pass a number of ms"],
        [{ every: HOUR, cron: "0 * * * *" }, TypeError, "every and also cron or timeZone"],
        [{ every: DAY, timeZone: "Europe/Berlin" }, TypeError, "every and also cron or timeZone"],
        [{ from: MIDNIGHT }, TypeError, "For an interval, pass every"],
        [{ every: HOUR, from: MIDNIGHT / 1_000 }, RangeError, "not seconds or a duration"],
        [{ cron: "0 * * * *", until: 30 * DAY }, RangeError, "not seconds or a duration"],
        [{ every: HOUR, until: 0 }, RangeError, "not seconds or a duration"],
        [{ every: HOUR, until: MIDNIGHT * 1_000 }, RangeError, "between the years 1970 and 9999"],
        [{ every: HOUR, until: new Date("?") }, RangeError, "between the years 1970 and 9999"],
        [{ every: HOUR, until: "2027-04-01" }, TypeError, "Pass a Date"],
        [{ every: HOUR, from: MIDNIGHT + DAY, until: MIDNIGHT }, RangeError, "it ends before it begins"],
        [{ cron: "0 0 30 2 *", from: MIDNIGHT }, RangeError, "it names no time in the future"],
        [{ cron: "@every 5400s" }, RangeError, "use the option every"],
      ] as const
    ) await assertRejects(() => schedule.set(options as never), ErrorClass, text);
    assertEquals((await schedule.status())!.every, DAY);
    await schedule.set({ every: DAY, from: new Date(HOUR) });
    assertEquals((await schedule.status())!.next, MIDNIGHT + HOUR);
  }, world);
});

test("a cron expression without dates is stored in the form that older nodes run, also after a rule", async () => {
  const { code, world } = newSensor();
  let stored: unknown;
  const store = interceptedStore(world.store, {
    commit: (commit, { actors }) => {
      const { state, timers } = actors.get("cinema.schedule/job/s") ?? {};
      if (state) stored = { state: JSON.parse(state.text), timer: timers!.get("tick")!.text };
      return commit();
    },
  });
  await live(code, async (_, __, entities) => {
    await scheduleOf(entities).set({ every: HOUR });
    await scheduleOf(entities).set({ cron: "0 * * * *" });
  }, { ...world, store });
  const plan = { cron: "0 * * * *", timeZone: "UTC", busy: "skip", missed: "last" };
  assertEquals(stored, {
    state: { isPaused: false, waiting: [], running: [], skipped: 0, plan, next: MIDNIGHT + HOUR },
    timer: '{"type":"tick"}',
  });
});

test("the delay of a kind adds jitter to a schedule, and keeps the scheduled time of each run", async () => {
  const { world } = newSensor();
  const runs: string[] = [];
  const code: Code = (_, { step, scheduledAt }) =>
    step("read", () => void runs.push(`${minuteOf(scheduledAt!)} at ${minuteOf(world.clock.now())}`));
  const delays = [7 * MINUTE, 3 * MINUTE];
  await live(code, async (_, clock, entities) => {
    await scheduleOf(entities).set({ every: HOUR });
    await clock.advance(2.5 * HOUR);
  }, { ...world, options: { delay: () => delays[runs.length]! } });
  assertEquals(runs, ["01:00 at 01:07", "02:00 at 02:03"]);
});
