// What a queue costs with many groups, and what a burst of starts does to the jobs that are there.

import { assertEquals, assertLess } from "@std/assert";
import { MemoryStore, type QueueOptions } from "../../../../src/durable/mod.ts";
import { ShardDispatchers } from "../../../../src/durable/queue/shard_dispatchers.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, Jobs } from "../workflow/jobs.ts";
import { awaitEnds, fill, keysUpTo, play } from "./distant.ts";

const LIMITS: Record<string, QueueOptions<unknown>> = {
  "a plain queue": {},
  "a groupLimit": { groupLimit: 1 },
  "a groupRate": { groupRate: { count: 1_000, per: 60_000 } },
};

for (const [name, limits] of Object.entries(LIMITS)) {
  test(`with ${name}, a new process loads many queue groups in few round trips and keeps their round-robin order`, async () => {
    const [keys, tenants] = [keysUpTo(300), 100];
    const world = { store: new MemoryStore({ forgets: false }), clock: new ManualClock() };
    const options = { queue: { concurrency: 10, group: (key: unknown) => Number(key) % tenants, ...limits } };
    const begun: number[] = [];
    const code: Code = (key, { step }) => step("work", () => void begun.push(Number(key)));
    await play(({ entities }) => (entities.host(Jobs, code, options), fill(entities, keys.slice(0, 200))), world);
    await play(async ({ entities, loads }) => {
      entities.host(Jobs, code, options);
      await Promise.all(keys.slice(200).map((key) => at(entities, key).start(key)));
      await entities.resumeQueue(Jobs);
      await awaitEnds(entities, keys);
      assertLess(loads.size, 25);
    }, world);
    assertEquals(begun.slice(0, tenants).toSorted((a, b) => a - b), keys.slice(0, tenants).map(Number));
  });
}

/** A queue of 5 has a backlog, and gets `burst` starts while its loads take 200 ms. */
async function playBurst(burst: number): Promise<{ longestGapMs: number; hurried: number }> {
  const world = { store: new MemoryStore({ forgets: false }), clock: new ManualClock() };
  const options = { queue: { limit: 5, group: (key: unknown) => `${key}`.startsWith("new") ? `${key}` : "" } };
  const times: number[] = [];
  let hurried = 0;
  const code: Code = (_, { step }) => step("work", () => void times.push(world.clock.now()));
  await play(({ entities }) => (entities.host(Jobs, code, options), fill(entities, keysUpTo(60))), world);
  const { perform } = ShardDispatchers.prototype;
  using stack = new DisposableStack();
  stack.defer(() => void (ShardDispatchers.prototype.perform = perform));
  ShardDispatchers.prototype.perform = function (...args) {
    hurried++;
    perform.apply(this, args);
  };
  return await play(async ({ entities, clock }) => {
    entities.host(Jobs, code, options);
    await entities.resumeQueue(Jobs);
    await Promise.all(keysUpTo(burst).map((key) => at(entities, `new-${key}`).start(`new-${key}`)));
    while (times.length < 60) await delay(clock, 100);
    return { longestGapMs: Math.max(...times.slice(1).map((time, n) => time - times[n]!)), hurried };
  }, { ...world, loadMs: burst > 0 ? 200 : 1 });
}

test("jobs go on while thousands of starts wait to join their queue", async () => {
  // All joins take eight loads.
  assertLess((await playBurst(2_500)).longestGapMs, 1_000);
});

test("job completions do not overtake other tells to a queue that has no backlog", async () => {
  assertEquals((await playBurst(0)).hurried, 0);
});
