// Schedules as users write them: through kills, downtime and changes of clocks.

import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { observer } from "../../../../src/observer/mod.ts";
import { killEverywhere } from "../../../support/audited.ts";
import { heavyTest, isPlain } from "../../../support/long.ts";
import { ActorSystem, Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { Entities, type ScheduleRules, workflow } from "../../../../src/durable/mod.ts";
import { Calendar } from "../../../../src/workflow/schedule/calendar.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, type Code, Counters, Jobs, live, liveAndDie, newWorld } from "../jobs.ts";
import { alarmOf, HOUR, sample } from "../stories.ts";

const [MINUTE, DAY] = [60_000, 86_400_000];
const hourly = { cron: "0 * * * *" };
const keyAt = (hours: number): string => `s@${new Date(hours * HOUR).toISOString()}`;
const scheduleOf = (entities: Entities) => entities.schedule(Jobs, "s");

/** Code that takes `ms`, and logs the hours at which it was planned, and has begun. */
function logging(log: string[], clock: ManualClock, ms = 0): Code {
  return async (_, { step, sleep, scheduledAt }) => {
    await step("work", () => void log.push(`${scheduledAt! / HOUR}@${+(clock.now() / HOUR).toFixed(2)}`));
    await sleep(ms);
  };
}

/** Code that notes the hour for which it was planned, once for each run. */
function noting(runs: Map<string, number>): Code {
  return (_, { step, scheduledAt }) =>
    step("work", ({ idempotencyKey }) => void runs.set(idempotencyKey, scheduledAt! / HOUR));
}

for (
  const [busy, expected] of Object.entries({
    skip: "+1 -1 +3 -3",
    wait: "+1 -1 +2 -2 +3 -3",
    replace: "+1 undo1 +2 undo2 +3 -3",
    allow: "+1 +2 -1 +3 -2 -3",
  })
) {
  test(`busy: "${busy}" treats runs that take longer than the interval as documented, wherever it is killed`, async () => {
    let log = new Set<string>();
    await killEverywhere({
      before: () => log = new Set(),
      run: async (entities) => {
        entities.host(Jobs, async (_, { step, sleep, scheduledAt }) => {
          const hour = scheduledAt! / HOUR;
          await step("begin", () => void log.add(`+${hour}`), { undo: () => log.add(`undo${hour}`) });
          await sleep(1.25 * HOUR);
          await step("end", () => void log.add(`-${hour}`));
        });
        await scheduleOf(entities).set({ cron: "0 0 1-3 1 1 * 1970", busy: busy as ScheduleRules["busy"] });
      },
      after: () => assertEquals([...log].join(" "), expected),
    }, sample(10));
  });
}

heavyTest("pause, trigger, backfill, resume and delete run each instant once, wherever they are killed", async () => {
  let [runs, phase] = [new Map<string, number>(), 0];
  await killEverywhere({
    before: () => [runs, phase] = [new Map(), 0],
    run: async (entities) => {
      const until = alarmOf(entities);
      entities.host(Jobs, noting(runs));
      const schedule = scheduleOf(entities);
      const phases = [
        () => schedule.set(hourly),
        () => until(1.5),
        () => schedule.pause(),
        () => schedule.set(hourly),
        () => until(4.5),
        async () => at(entities, await schedule.trigger({ idempotencyKey: "click" })).result(),
        async () => assertEquals(await schedule.backfill(HOUR, new Date(3 * HOUR)), [1, 2, 3].map(keyAt)),
        () => schedule.resume(),
        () => until(5.5),
        () => schedule.delete(),
      ];
      for (; phase < phases.length; phase++) await phases[phase]!();
    },
    after: () => assertEquals([...runs.values()], [1, 4.5, 2, 3, 5]),
  }, sample(20));
});

test("scheduled runs missed after a kill follow the `missed` option, and skipped ones are reported", async () => {
  // A kill at hour 4, 5 or 6 is followed by 3.5 hours without a process.
  for (
    const [missed, expected] of [["all", /^4567$/], ["last", /^(45?6?)?7$/], ["none", /^(4(5(67?)?)?)?$/]] as const
  ) {
    let [runs, reported, skipped, fewest] = [new Map<string, number>(), new Set<number>(), 0, 4];
    await killEverywhere(
      {
        before: () => [runs, reported] = [new Map(), new Set()],
        run: async (entities) => {
          entities.events.pipeTo(
            new WritableStream({
              write: (event) => {
                if (event.kind !== "schedule-skipped") return;
                for (let at = event.from; at <= event.to; at += HOUR) reported.add(at / HOUR);
              },
            }),
          );
          entities.host(Jobs, noting(runs));
          await scheduleOf(entities).set({ cron: "0 0 4-7 1 1 * 1970", missed, busy: "wait" });
          await alarmOf(entities)(12);
          skipped = (await scheduleOf(entities).status())!.skipped;
        },
        after: () => {
          assertMatch([...runs.values()].join(""), expected);
          assertEquals([[...runs.values(), ...reported].sort(), skipped], [[4, 5, 6, 7], reported.size]);
          fewest = Math.min(fewest, runs.size);
        },
      },
      { ...sample(4), downtime: 3.5 * HOUR },
    );
    if (!isPlain) assertEquals(fewest < 4, missed !== "all");
  }
});

test("a scheduled time that daylight saving skips or repeats runs once, after a kill at any commit", async () => {
  let keys = new Map<string, string>();
  await killEverywhere({
    before: () => keys = new Map(),
    run: async (entities) => {
      entities.host(Jobs, (_, { step, key }) => step("work", (ctx) => void keys.set(ctx.idempotencyKey, key)));
      await entities.schedule(Jobs, "spring").set({ cron: "0 30 2 26-27 4 * 1970", timeZone: "America/New_York" });
      await entities.schedule(Jobs, "fall").set({ cron: "0 30 1 25-26 10 * 1970", timeZone: "America/New_York" });
      await at(entities, "fall@1970-10-26T06:30:00.000Z").result();
    },
    after: () =>
      assertEquals(
        [...keys.values()],
        [
          "spring@1970-04-26T07:00:00.000Z",
          "spring@1970-04-27T06:30:00.000Z",
          "fall@1970-10-25T05:30:00.000Z",
          "fall@1970-10-26T06:30:00.000Z",
        ],
      ),
  }, sample());
});

test("a schedule change applies immediately and a failed run does not end the schedule, after a kill at any commit", async () => {
  let [runs, isChanged] = [new Map<string, string>(), false];
  await killEverywhere({
    before: () => [runs, isChanged] = [new Map(), false],
    run: async (entities) => {
      entities.host(Jobs, async (input, { step, scheduledAt }) => {
        await step("work", ({ idempotencyKey }) => void runs.set(idempotencyKey, `${input}@${scheduledAt! / HOUR}`));
        throw new Rejection("No");
      });
      if (!isChanged) await scheduleOf(entities).set({ ...hourly, input: "a" });
      await alarmOf(entities)(2.25);
      isChanged = true;
      await scheduleOf(entities).set({ cron: "0 30 2 1 1 * 1970", input: "b" });
    },
    after: () => assertEquals([...runs.values()], ["a@1", "a@2", "b@2.5"]),
  }, sample());
});

test("a run that is held, or waits in a queue, keeps its schedule busy, wherever it is killed", async () => {
  for (const isHeld of [true, false]) {
    let [runs, skipped] = [new Map<string, number>(), 0];
    await killEverywhere({
      before: () => runs = new Map(),
      run: async (entities) => {
        const until = alarmOf(entities);
        entities.host(Jobs, async (input, ctx) => {
          if (ctx.scheduledAt === undefined) return await ctx.sleep(2.5 * HOUR);
          await noting(runs)(input, ctx);
          if (isHeld && ctx.scheduledAt === HOUR) throw new Error("A bug");
        }, { queue: { limit: 1 } });
        if (!isHeld) await at(entities, "slow").start(null);
        await scheduleOf(entities).set({ cron: "0 0 1-3 1 1 * 1970" });
        await until(2.75);
        await at(entities, keyAt(1)).terminate();
        await at(entities, keyAt(3)).result();
        skipped = (await scheduleOf(entities).status())!.skipped;
      },
      after: () => assertEquals([[...runs.values()], skipped], [[1, 3], 1]),
    }, sample());
  }
});

test("a schedule replaces a run whose step keeps failing, after a kill at any commit", async () => {
  let outcome = "";
  await killEverywhere({
    run: async (entities) => {
      entities.host(
        Jobs,
        (_, { step, scheduledAt }) =>
          step("work", () => scheduledAt === HOUR ? Promise.reject(new Error("Down")) : 1, { backoff: () => 9 * HOUR }),
      );
      await scheduleOf(entities).set({ cron: "0 0 1-2 1 1 * 1970", busy: "replace" });
      await at(entities, keyAt(2)).result({ timeout: 3 * HOUR });
      outcome = (await at(entities, keyAt(1)).status()).error!;
    },
    after: () => assertEquals(outcome, `The schedule has replaced it with ${keyAt(2)}`),
  }, sample());
});

heavyTest(
  "after a week of downtime, a stored schedule applies `missed` without set() and reports the skipped runs",
  async () => {
    const week = "from 1970-01-01T02:00:00.000Z to 1970-01-0";
    for (
      const [missed, count, first, report] of [
        ["last", 1, "169@169.5", `167 runs ${week}8T00:00:00.000Z, because no process ran it in time`],
        ["none", 0, undefined, `168 runs ${week}8T01:00:00.000Z`],
        ["all", 168, "2@169.5", undefined],
      ] as const
    ) {
      const world = newWorld();
      await liveAndDie(logging([], world.clock), async (_, clock, entities) => {
        await scheduleOf(entities).set({ ...hourly, missed });
        await clock.advance(1.5 * HOUR);
      }, world);
      await world.clock.advance(7 * DAY);
      const [log, failures] = [[] as string[], [] as UnobservedFailure[]];
      await live(logging(log, world.clock), (_, clock) => clock.advance(HOUR), { ...world, failures });
      assertEquals([log.pop(), log.length, log[0]], ["170@170", count, first]);
      assertEquals(failures.length, report === undefined ? 0 : 1);
      if (report !== undefined) assertStringIncludes(String(failures[0]!.error), report);
    }
  },
);

test("a schedule counts every missed run, and skips none after a short outage", async () => {
  const world = newWorld();
  const log: string[] = [];
  const code = logging(log, world.clock);
  await live(code, (_, __, entities) => scheduleOf(entities).set({ cron: "* * * * *", missed: "none" }), world);
  await world.clock.advance(2 * DAY + 59_000);
  const status = await live(
    code,
    (_, clock, entities) => clock.advance(100).then(() => scheduleOf(entities).status()),
    world,
  );
  assertEquals([log, status!.skipped], [["48@48.02"], 2 * 24 * 60 - 1]);
});

test("a schedule change applies immediately, and a failed run shows in the status without ending the schedule", async () => {
  await live((input) => Promise.reject(new Rejection(`no ${input}`)), async (_, clock, entities) => {
    const schedule = scheduleOf(entities);
    assertEquals([await schedule.status(), await schedule.pause(), await schedule.delete()], [undefined, false, false]);
    await schedule.set({ cron: "@daily", input: "a" });
    await schedule.set({ cron: "0 * * * *", timeZone: "Asia/Kolkata", input: "b" });
    await clock.advance(2 * HOUR);
    assertEquals(await schedule.status(), {
      ...{ cron: "0 * * * *", timeZone: "Asia/Kolkata", busy: "skip", missed: "last", input: "b" } as const,
      ...{ isPaused: false, next: 2.5 * HOUR, running: [], waiting: 0, skipped: 0 },
      last: { key: keyAt(1.5), scheduledAt: 1.5 * HOUR, outcome: "undone", endedAt: 1.5 * HOUR, error: "no b" },
    });
    for (const name of ["t", "u/1", "u/2"]) await entities.schedule(Jobs, name).set({ cron: "@yearly" });
    await entities.schedule(Jobs, "t").delete();
    assertEquals(await Array.fromAsync(entities.schedules(Jobs)), ["s", "u/1", "u/2"]);
    assertEquals(await Array.fromAsync(entities.schedules(Jobs, { prefix: "u/", after: "u/1" })), ["u/2"]);
  });
});

test("a held run keeps its schedule busy, each skip emits an event, and a fork keeps scheduledAt", async () => {
  let isFixed = false;
  const code: Code = (_, { scheduledAt }) =>
    isFixed ? Promise.resolve(scheduledAt) : Promise.reject(new Error("a bug"));
  await live(code, async (_, clock, entities) => {
    const events = Array.fromAsync(entities.events);
    const schedule = scheduleOf(entities);
    await schedule.set(hourly);
    await clock.advance(3.5 * HOUR);
    assertEquals([(await schedule.status())!.running, await schedule.trigger()], [[keyAt(1)], undefined]);
    isFixed = true;
    await at(entities, keyAt(1)).terminate();
    await at(entities, keyAt(1)).fork("again");
    await clock.advance(HOUR);
    assertEquals([await at(entities, "again").result(), await at(entities, keyAt(4)).result()], [HOUR, 4 * HOUR]);
    await entities.close();
    const skips = (await events).filter((event) => event.kind === "schedule-skipped");
    assertEquals(skips.map(({ reason, from }) => `${reason} ${from / HOUR}`), ["busy 2", "busy 3", "busy 3.5"]);
  });
});

test("a run that waits in the queue of its kind keeps its schedule busy", async () => {
  const [world, log] = [newWorld(), [] as string[]];
  await live(logging(log, world.clock, 0.75 * HOUR), async (_, clock, entities) => {
    await scheduleOf(entities).set(hourly);
    await entities.schedule(Jobs, "t").set({ cron: "50 0,1 * * *" });
    await clock.advance(3.5 * HOUR);
    assertEquals(log.filter((run) => /^\d@/.test(run)), ["1@1.58", "3@3.08"]);
    assertEquals((await scheduleOf(entities).status())!.skipped, 1);
  }, { ...world, options: { queue: { limit: 1 } } });
});

test("in a cluster, each scheduled time runs once when all nodes call set(), one dies, or all restart", async () => {
  await using nodes = new Nodes();
  const runs = new Map<string, string>();
  const host = (entities: Entities) =>
    entities.host(Jobs, (_, { step, key }) => step("work", ({ idempotencyKey }) => void runs.set(idempotencyKey, key)));
  const names = ["a", "b", "c", "d"];
  const first = [await nodes.start("a", host), await nodes.start("b", host)];
  const options = { cron: "*/10 * * * * *", missed: "all", busy: "wait" } as const;
  await nodes.run(Promise.all(first.flatMap((node) => names.map((name) => node.schedule(Jobs, name).set(options)))));
  await nodes.clock.advance(18_000);
  nodes.network.kill("b");
  nodes.stop("b");
  await nodes.clock.advance(15_000);
  await nodes.run(first[0]!.close());
  await nodes.clock.advance(20_000);
  await nodes.start("c", host);
  await nodes.clock.advance(75_000 - nodes.clock.now());
  const keys = names.flatMap((name) =>
    [1, 2, 3, 4, 5, 6, 7].map((n) => `${name}@${new Date(n * 10_000).toISOString()}`)
  );
  assertEquals([...runs.values()].sort(), keys);
});

test("set() outlasts the death of the node that has the schedule, before or while it is sent", async () => {
  for (const isSentFirst of [false, true]) {
    await using nodes = new Nodes();
    const host = (entities: Entities) => entities.host(Jobs, () => Promise.resolve());
    await nodes.start("a", host);
    const other = await nodes.start("b", host);
    const schedules = [..."abcdefgh"].map((name) => other.schedule(Jobs, name));
    const setAll = (cron: string) => Promise.all(schedules.map((schedule) => schedule.set({ cron })));
    await nodes.run(setAll(hourly.cron));
    const daily = "0 9 * * *";
    const early = isSentFirst ? setAll(daily) : undefined;
    nodes.network.kill("a");
    nodes.stop("a");
    await Promise.all([early ?? setAll(daily), nodes.clock.advance(30_000)]);
    for (const schedule of schedules) assertEquals((await nodes.run(schedule.status()))?.cron, daily);
  }
});

test("killEverywhere() throws if the scenario leaves a schedule active", async () => {
  const run = async (entities: Entities) => {
    entities.host(Jobs, () => Promise.resolve());
    await scheduleOf(entities).set({ cron: "* * * * *" });
  };
  await assertRejects(() => killEverywhere({ run, after: () => {} }), Error, "the schedule job/s is still active");
});

test("a schedule rejects invalid options and stays unchanged", async () => {
  await live(() => Promise.resolve(), async (_, clock, entities) => {
    const schedule = scheduleOf(entities);
    for (
      const [options, text] of [
        [{ cron: "61 * * * *" }, 'Cannot use "61 * * * *" as a cron expression: Invalid value for minute'],
        [{ cron: "2031-01-01T00:00:00" }, "as a cron expression"],
        [{ cron: "0 0 30 2 *" }, "it names no time in the future"],
        [{ ...hourly, timeZone: "BST" }, 'Cannot use "BST" as a time zone'],
        [{ ...hourly, timeZone: "Berlin" }, 'Cannot use "Berlin" as a time zone'],
        [{ ...hourly, timezone: "Europe/Berlin" }, '"timezone": use timeZone'],
        [{ ...hourly, busy: "queue" }, "busy must be one of"],
        [{ ...hourly, input: "x".repeat(20_000) }, "the limit is 16384"],
        ["0 * * * *", "any of cron"],
      ] as const
    ) await assertRejects(() => schedule.set(options as never), Error, text);
    await assertRejects(() => schedule.trigger(), Rejection, "set() it first");
    assertEquals(await Array.fromAsync(entities.schedules(Jobs)), []);
    await clock.advance(DAY);
    await schedule.set({ cron: "* * * * *" });
    await assertRejects(() => schedule.backfill(0, DAY), Rejection, "more than 1000 runs");
    await assertRejects(() => schedule.backfill(new Date("?"), DAY), RangeError);
    assertThrows(() => entities.schedule(Counters as never, "s"), TypeError, "a kind of workflow");
    assertThrows(() => entities.schedule(workflow<void>("other"), "s"), TypeError, "host it first");
  });
});

test("at a daylight saving change, a daily cron runs once and an hourly cron keeps its interval", async () => {
  for (
    const [cron, timeZone, from, expected] of [
      ["30 2 * * *", "Europe/Berlin", "2027-03-27T00:00", "27T01:30 28T01:00 29T00:30"],
      ["30 2 * * *", "Europe/Berlin", "2027-10-30T00:00", "30T00:30 31T00:30 01T01:30"],
      ["30 2 * * *", "Europe/Berlin", "2027-10-31T01:10", "01T01:30"],
      ["30 2,14 * * *", "Europe/Berlin", "2027-03-28T00:00", "28T01:00 28T12:30"],
      ["0 */2 * * *", "Europe/Berlin", "2027-10-30T23:00", "31T00:00 31T03:00"],
      ["*/30 * * * *", "Europe/Berlin", "2027-10-30T23:45", "31T00:00 31T00:30 31T01:00 31T01:30 31T02:00"],
      ["*/30 * * * *", "Europe/Berlin", "2027-03-28T00:15", "28T00:30 28T01:00 28T01:30"],
      ["30 1 * * *", "America/New_York", "2027-11-07T00:00", "07T05:30 08T06:30"],
      ["0 0 * * *", "America/Santiago", "2024-09-06T12:00", "07T04:00 08T04:00 09T03:00"],
      ["30 23 * * *", "America/Nuuk", "2024-03-30T00:00", "30T01:30 31T01:00 01T00:30"],
      ["15 2 * * *", "Australia/Lord_Howe", "2027-10-02T00:00", "02T15:30 03T15:15"],
      ["0 12 * * *", "Pacific/Apia", "2011-12-29T00:00", "29T22:00 30T10:00 30T22:00"],
    ] as const
  ) {
    const instants: string[] = [];
    const code: Code = (_, { step, key }) => step("work", () => void instants.push(key.slice(10, 18)));
    await live(code, async (_, clock, entities) => {
      await scheduleOf(entities).set({ cron, timeZone });
      while (instants.length < expected.split(" ").length) {
        await clock.advance((await scheduleOf(entities).status())!.next! - clock.now());
      }
    }, { clock: new ManualClock(Date.parse(`${from}Z`)) });
    assertEquals(instants.join(" "), expected, `${cron} in ${timeZone}`);
  }
});

test("a cron calendar's next() yields the same times from any starting point around a daylight saving change", async () => {
  const changes = {
    "Europe/Berlin": "2027-10-31T01:00Z",
    "Australia/Lord_Howe": "2027-04-03T15:00Z",
    "America/Havana": "2027-03-14T05:00Z",
  };
  for (const [timeZone, change] of Object.entries(changes)) {
    for (const cron of ["10 * * * *", "*/20 0-2 * * *", "45 1 * * *", "0 * 31 * *"]) {
      const calendar = Calendar.of(cron, timeZone);
      const first = Date.parse(change) - 3 * HOUR;
      const all = calendar.between(first, Infinity, 30);
      for (let time = first; time < first + 6 * HOUR; time += 5 * MINUTE) {
        assert(calendar.next(time) === all.find((instant) => instant > time), `${cron} in ${timeZone} at ${time}`);
      }
    }
  }
  await Promise.resolve();
});

test("after a restart, the metrics have the last and next run of the first 20 schedules", async () => {
  const world = newWorld();
  await live(() => Promise.resolve(), async (_, clock, entities) => {
    for (let n = 0; n < 25; n++) await entities.schedule(Jobs, `"${n}`).set(hourly);
    await clock.advance(1.5 * HOUR);
  }, world);
  await using system = new ActorSystem({ clock: world.clock });
  await using entities = await Entities.open(system, { store: world.store });
  entities.host(Jobs, () => Promise.resolve());
  using page = observer(system, { token: "a-token-that-is-long-enough" });
  const headers = { authorization: "Bearer a-token-that-is-long-enough" };
  const text = await (await page(new Request("http://localhost/metrics", { headers }))).text();
  assertStringIncludes(text, 'cinema_schedule_last_run_timestamp_seconds{kind="job",schedule="\\"0"} 3600\n');
  assertEquals(text.match(/^cinema_schedule_next_run_timestamp_seconds.* 7200$/gm)!.length, 20);
});
