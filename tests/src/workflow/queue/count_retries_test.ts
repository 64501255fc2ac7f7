// The rates of a queue also limit the retries of its workflows.

import { assert, assertEquals, assertRejects } from "@std/assert";
import type { UnobservedFailure } from "../../../../mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import type { ManualClock } from "../../../../src/testing/spi.ts";
import { parkAll } from "../../../support/parking.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { at, type Code, delay, hang, live, liveAndDie, newWorld, statuses } from "../jobs.ts";

const MINUTE = 60_000;
const options = { queue: { rate: { count: 2, per: MINUTE } } };
const fail = () => Promise.reject(new Error("Busy"));
const keys = [..."abcdefgh"];

/** The code of a workflow that calls a service, and the most calls that this has had within a minute. */
function service(clock: Pick<ManualClock, "now">, isDown: (key: string) => boolean) {
  const calls: number[] = [];
  const code: Code = (_, { key, step }) =>
    step("request", () => {
      calls.push(clock.now());
      if (isDown(key)) throw new Error("Too many requests");
    });
  const busiest = () => Math.max(...calls.map((from) => calls.filter((at) => at >= from && at < from + MINUTE).length));
  return { code, calls, busiest };
}

test("a rate limits the calls to a failing service, and all workflows finish when it recovers", async () => {
  const world = newWorld();
  const { clock } = world;
  const { code, calls, busiest } = service(clock, () => clock.now() < 20 * MINUTE);
  await live(code, async (_, clock, entities) => {
    for (const key of keys) await at(entities, key).start(1);
    await clock.advance(20 * MINUTE - 1);
    assertEquals(calls.length, 40);
    await clock.advance(10 * MINUTE);
    for (const key of keys) assertEquals((await at(entities, key).status()).kind, "done");
    assertEquals(busiest(), 2);
  }, { ...world, options });
});

test("steps that always fail do not starve new workflows of a rate-limited queue", async () => {
  const world = newWorld();
  const { code } = service(world.clock, (key) => key !== "healthy");
  await live(code, async (_, clock, entities) => {
    for (const key of keys) await at(entities, key).start(1);
    await clock.advance(20 * MINUTE);
    await at(entities, "healthy").start(1);
    await clock.advance(6 * MINUTE);
    assertEquals((await at(entities, "healthy").status()).kind, "done");
  }, { ...world, options });
});

test("rate-limited retries that became overdue in a pause or downtime do not start in a burst", async () => {
  const world = newWorld();
  const { code, busiest } = service(world.clock, () => true);
  await live(code, async (_, clock, entities) => {
    for (const key of keys) await at(entities, key).start(1);
    await clock.advance(10 * MINUTE);
    for (const key of keys) await at(entities, key).pause();
    await clock.advance(10 * MINUTE + 30_000);
    for (const key of keys) await at(entities, key).resume();
    await clock.advance(10 * MINUTE);
  }, { ...world, options });
  await world.clock.advance(60 * MINUTE + 10_000);
  await live(code, (_, clock) => clock.advance(10 * MINUTE), { ...world, options });
  assertEquals(busiest(), 2);
});

test("a retry that waits long for the rate survives a crash and shows in the status", async () => {
  const world = newWorld();
  const hourly = { queue: { rate: { count: 1, per: 60 * MINUTE, countRetries: true } } };
  const { code, calls } = service(world.clock, () => calls.length === 1);
  await liveAndDie(code, (job, clock) => job.start(1).then(() => clock.advance(MINUTE)), { ...world, options: hourly });
  await live(code, async (job, clock) => {
    await clock.advance(1);
    assertEquals((await job.status()).waits, "queue");
    await job.retry();
    await clock.advance(60 * MINUTE);
    assertEquals([calls, (await job.status()).kind], [[0, 60 * MINUTE], "done"]);
  }, { ...world, options: hourly });
});

test("a retry waits while its queue cannot store its count, which is reported", async () => {
  const { clock, store: memory } = newWorld();
  using log = recordLog();
  const failures: UnobservedFailure[] = [];
  const { code, calls } = service(clock, () => calls.length === 1);
  const store = interceptedStore(memory, {
    commit: (commit, { actors }) => {
      const isBroken = actors.has("cinema.queue/job") && clock.now() > 0 && clock.now() < MINUTE;
      return isBroken ? Promise.resolve({ kind: "refused", error: new Error("The disk is full") }) : commit();
    },
  });
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(MINUTE - 1);
    assertEquals(calls, [0]);
    assert(failures.length + log.records.length > 0);
    await clock.advance(2 * MINUTE);
    assertEquals((await job.status()).kind, "done");
  }, { clock, store, options, failures });
});

test("a workflow timeout ends a step whose retry waits for the rate limit", async () => {
  const world = newWorld();
  const { code, calls } = service(world.clock, () => true);
  const queue = { rate: { count: 1, per: 60 * MINUTE, countRetries: true } };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(6 * MINUTE);
    assertEquals([calls, (await job.status()).kind], [[0], "undone"]);
  }, { ...world, options: { queue, timeout: 5 * MINUTE } });
});

test("retries ignore the rate limit with countRetries: false, and an invalid countRetries throws", async () => {
  const world = newWorld();
  const { code, busiest } = service(world.clock, () => true);
  const rate = { count: 2, per: MINUTE, countRetries: false };
  await live(code, (job, clock) => job.start(1).then(() => clock.advance(MINUTE)), {
    ...world,
    options: { queue: { rate } },
  });
  assert(busiest() > 2);
  const queue = { rate: { ...rate, countRetries: 3 as never } };
  await assertRejects(
    () => live(code, async () => {}, { options: { queue } }),
    TypeError,
    '"countRetries": it must be true',
  );
});

for (const name of ["rate", "groupRate"]) {
  const options = { queue: { group: () => "all", [name]: { count: 2, per: MINUTE } } };

  test(`a ${name} counts each retry of a job that keeps its slot for another step`, async () => {
    const world = newWorld();
    const retries: number[] = [];
    const code: Code = (_, { step }) =>
      Promise.all([
        step("long", () => delay(world.clock, 10 * MINUTE)),
        ...keys.map((key) =>
          step(key, ({ attempt }) => attempt > 1 ? retries.push(world.clock.now()) : Promise.reject(new Error("Busy")))
        ),
      ]);
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(11 * MINUTE);
      assertEquals(retries.map((at) => Math.floor(at / MINUTE)), [0, 1, 1, 2, 2, 3, 3, 4]);
      assertEquals((await job.status()).kind, "done");
    }, { ...world, options });
  });

  test(`a job that has slept does not wait behind the retries that wait for a ${name}`, async () => {
    const world = newWorld();
    const { code } = service(world.clock, (key) => key !== "sleeper");
    await live(async (input, ctx) => {
      if (ctx.key === "sleeper") await ctx.sleep(10.5 * MINUTE);
      await code(input, ctx);
    }, async (_, clock, entities) => {
      for (const key of ["sleeper", ...keys]) await at(entities, key).start(1);
      await clock.advance(10.5 * MINUTE + 100);
      assertEquals((await at(entities, "sleeper").status()).kind, "done");
    }, { ...world, options });
  });

  test(`under a ${name}, a retry takes turns with a backlog of new jobs`, async () => {
    const world = newWorld();
    const { code, calls } = service(world.clock, () => calls.length === 1);
    await live(code, async (job, clock, entities) => {
      for (const key of keys) await at(entities, key).start(1);
      await clock.advance(MINUTE + 100);
      assertEquals((await job.status()).kind, "done");
    }, { ...world, options });
  });
}

test("urgent jobs that always fail leave half of the rate to the others, and retry in the order of their priorities", async () => {
  const world = newWorld();
  const began: string[] = [];
  const code: Code = (_, { key, step }) =>
    step("request", () => {
      began.push(key);
      if (Number(key) < 0) throw new Error("Busy");
    });
  await live(code, async (_, clock, entities) => {
    for (const key of ["-1", "-2", "1", "2"]) await at(entities, key).start(key);
    await clock.advance(5 * MINUTE + 100);
    assertEquals(began, ["-2", "-2", "-1", "-2", "1", "-2"]);
  }, { ...world, options: { queue: { priority: Number, rate: { count: 1, per: MINUTE } } } });
});

test("the steps that a crash has interrupted are repeated within the rate", async () => {
  const world = newWorld();
  const calls: number[] = [];
  let time: Pick<ManualClock, "now">;
  const code: Code = (_, { step }) => step("request", () => new Promise(() => calls.push(time.now())));
  await liveAndDie(code, async (_, clock, entities) => {
    time = clock;
    for (const key of keys) await at(entities, key).start(1);
    await clock.advance(5 * MINUTE);
  }, { ...world, options });
  await liveAndDie(code, (_, clock) => {
    time = clock;
    return clock.advance(5 * MINUTE);
  }, { ...world, options });
  assertEquals(calls.map((at) => Math.floor(at / MINUTE)), [0, 0, 1, 1, 2, 2, 3, 3, 5, 5, 6, 6, 7, 7, 8, 8]);
});

const WHILE_A_RETRY_WAITS: Record<string, Code> = {
  "the fallback of a race": async (_, { race, sleep, step }) => {
    await race([() => step("fail", fail), () => sleep(10_000)]);
    await step("next", () => {});
  },
  "a parallel step": (_, { sleep, step }) =>
    Promise.all([step("fail", fail), sleep(10_000).then(() => step("next", () => {}))]),
};

for (const [what, code] of Object.entries(WHILE_A_RETRY_WAITS)) {
  test(`${what} does not wait for the rate that a retry of its job waits for`, () =>
    live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(11_000);
      assert((await statuses(job)).includes("next: done"));
    }, { options: { queue: { rate: { count: 1, per: 60 * MINUTE } } } }));
}

test("the undo of a cancelled job does not wait for the rate that its retry waited for", () =>
  live(async (_, { step }) => {
    await step("charge", () => {}, { undo: () => {} });
    await step("fail", fail);
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(10_000);
    await job.cancel();
    await clock.advance(100);
    assertEquals((await job.status()).kind, "undone");
  }, { options: { queue: { rate: { count: 1, per: 60 * MINUTE } } } }));

for (const priority of [0, -1]) {
  test(`under a rate with room, a retry with the priority ${priority} does not wait for jobs that poll`, async () => {
    const world = newWorld();
    const code: Code = async (_, { key, sleep, step }) => {
      if (key === "a") return await step("flaky", ({ attempt }) => attempt > 1 || fail());
      while (true) await step("poll", () => delay(world.clock, 1_000)).then(() => sleep(1));
    };
    const queue = { concurrency: 1, priority: Number, rate: { count: 1_000, per: 1_000 } };
    await live(code, async (job, clock, entities) => {
      await job.start(priority);
      for (const key of "bcd") await at(entities, key).start(0);
      await clock.advance(priority === 0 ? 40_000 : 3_000);
      assertEquals((await job.status()).kind, "done");
      await Promise.all([entities.close({ timeout: 0 }), clock.advance(1_000)]);
    }, { ...world, options: { queue } });
  });
}

test("a cancelled step with an undo is given up after it has waited a minute for the rate", () =>
  live((_, { step }) => step("charge", fail, { undo: () => {} }), async (job, clock) => {
    await job.start(1);
    await clock.advance(10_000);
    await job.cancel();
    await clock.advance(MINUTE + 100);
    assertEquals((await job.status()).kind, "undone");
  }, { options: { queue: { rate: { count: 1, per: 60 * MINUTE } } } }));

test("a parked job returns to give up a cancelled step that waits for the rate", async () => {
  using _parking = parkAll();
  let isUndone = false;
  const code: Code = (_, { step }) => step("request", fail, { undo: () => void (isUndone = true) });
  await live(code, async (job, clock) => {
    await job.start(0);
    await clock.advance(10_000);
    await job.cancel();
    await clock.advance(2 * MINUTE);
    assert(isUndone);
  }, { options: { queue: { rate: { count: 1, per: 60 * MINUTE } } } });
});

test("a cancelled step that a crash has interrupted waits only a minute for the rate", async () => {
  const world = { ...newWorld(), options: { queue: { rate: { count: 1, per: 60 * MINUTE } } } };
  const code: Code = (_, { step }) => step("charge", hang, { undo: () => {} });
  await liveAndDie(code, (job, clock) => job.start(1).then(() => clock.advance(10_000)), world);
  await live(code, async (job, clock) => {
    await job.cancel();
    await clock.advance(MINUTE + 100);
    assertEquals((await job.status()).kind, "undone");
  }, world);
});

test("a step that is repeated right after a crash does not use its count twice", async () => {
  const world = { ...newWorld(), options: { queue: { rate: { count: 1, per: MINUTE } } } };
  let calls = 0;
  const code: Code = (_, { step }) => step("request", () => (calls++, hang()));
  await liveAndDie(code, (job, clock) => job.start(1).then(() => clock.advance(10)), world);
  await liveAndDie(code, (_, clock) => clock.advance(MINUTE / 2), world);
  assertEquals(calls, 1);
});
