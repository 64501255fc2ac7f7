// With `countRetries`, the rate of a queue also limits the retries of its workflows.

import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import type { UnobservedFailure } from "../../../../mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import type { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, live, liveAndDie, newWorld } from "../jobs.ts";

const MINUTE = 60_000;
const options = { queue: { rate: { count: 2, per: MINUTE, countRetries: true } } };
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

test("countRetries limits calls to a failing service to the rate, and all workflows finish when it recovers", async () => {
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

test("a retry time that the rate limit sets far ahead survives a crash and shows in the status", async () => {
  const world = newWorld();
  const hourly = { queue: { rate: { count: 1, per: 60 * MINUTE, countRetries: true } } };
  const { code, calls } = service(world.clock, () => calls.length === 1);
  await liveAndDie(code, (job, clock) => job.start(1).then(() => clock.advance(MINUTE)), { ...world, options: hourly });
  await live(code, async (job, clock) => {
    assertEquals((await job.status()).retryAt, 60 * MINUTE);
    await job.retry();
    await clock.advance(60 * MINUTE);
    assertEquals([calls, (await job.status()).kind], [[0, 60 * MINUTE], "done"]);
  }, { ...world, options: hourly });
});

test("a retry waits while its queue cannot be reached, which is reported", async () => {
  const { clock, store: memory } = newWorld();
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
    assertStringIncludes(`${failures.at(-1)?.error}`, "the queue of its kind cannot be reached");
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

test("retries ignore the rate limit without countRetries, and an invalid countRetries throws", async () => {
  const world = newWorld();
  const { code, busiest } = service(world.clock, () => true);
  const rate = { count: 2, per: MINUTE };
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
