// A queue whose jobs run on several simulated workers.

import { assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { QUEUE_KIND } from "../../../../src/workflow/queue/messages.ts";
import { QUEUE_AUDIT } from "../../../../src/workflow/queue/limits.ts";
import { shardOf } from "../../../../src/keyed/shard_of.ts";
import { assignShards } from "../../../../src/sharding/placement/placement.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { Jobs, type Options, upTo, Workers } from "../../sharding/simulated_workers.ts";

const SHARDS = 8;
const keysUpTo = (count: number): string[] => upTo(count).map(String);

function fleetOf(options: Record<string, Options>): Promise<Workers> {
  return Workers.with(options, new MemoryStore({ shards: SHARDS, forgets: false }));
}

Deno.test("jobs that are started together begin in the order of their starts, whatever their shards", async () => {
  const sim = await fleetOf({ a: { queue: {} } });
  await sim.run(sim.entities.get("a")!.pauseQueue(Jobs));
  await sim.begin(keysUpTo(30), { ms: 1 });
  await sim.run(sim.entities.get("a")!.resumeQueue(Jobs));
  await sim.finish(keysUpTo(30), 10_000);
  assertEquals(sim.attempts.map(({ key }) => key), keysUpTo(30));
});

Deno.test("a queue admits as many jobs as its workers can run, and keeps each of them busy", async () => {
  const sim = await fleetOf({ a: { queue: {} }, b: { queue: {} }, c: { queue: {}, maxSteps: 4 } });
  await sim.begin(keysUpTo(60), { ms: 1_000 });
  await sim.advance(2_500);
  assertEquals((await sim.run(sim.entities.get("a")!.queue(Jobs))).running, 6);
  await sim.finish(keysUpTo(60), 9_500);
});

Deno.test("begun jobs that wait on a worker whose step hangs do not keep another worker idle", async () => {
  using _quiet = recordLog();
  const hangs: Options["special"] = (_, { step }) => step("hang", () => new Promise(() => {}));
  const sim = await fleetOf({ a: { queue: {}, special: hangs }, b: { queue: {} } });
  const onA = (key: string) => assignShards(Jobs.name, SHARDS, ["a", "b"])[shardOf(key, SHARDS)] === "a";
  await sim.begin(keysUpTo(100).filter(onA).slice(0, 4), { ms: 1, steps: 2, sleepMs: 2_000 });
  await sim.advance(1_000);
  await sim.begin([keysUpTo(100).map((key) => `special-${key}`).find(onA)!], { ms: 0 });
  await sim.advance(2_000);
  const keys = keysUpTo(40).map((key) => `quick-${key}`).filter(onA).slice(0, 10);
  await sim.begin(keys, { ms: 400 });
  await sim.finish(keys, 7_000);
});

for (const isPaused of [false, true]) {
  Deno.test(`a frozen replica that wakes uses no overdue grant${isPaused ? " in a pause" : " of a rate"}`, async () => {
    using _quiet = recordLog();
    const options = { maxSteps: 100, queue: { rate: { count: 2, per: 100 } } };
    const sim = await fleetOf({ a: options, b: options });
    const owner = assignShards(QUEUE_KIND, SHARDS, ["a", "b"])[shardOf(Jobs.name, SHARDS)]!;
    const frozen = owner === "a" ? "b" : "a";
    await sim.begin(keysUpTo(120), { ms: 1 });
    await sim.advance(500);
    sim.pause(frozen, 2_800);
    await sim.advance(1_500);
    if (isPaused) await sim.run(sim.entities.get(owner)!.pauseQueue(Jobs));
    await sim.advance(1_100);
    const before = sim.attempts.length;
    await sim.advance(300);
    // The grants of the last second may still be used.
    assertLessOrEqual(sim.attempts.length - before, isPaused ? 0 : 20);
    await sim.run(sim.entities.get(owner)!.resumeQueue(Jobs));
    await sim.finish(keysUpTo(120), 60_000);
  });
}

Deno.test("a frozen replica begins no job in a pause of a queue without a rate", async () => {
  using _quiet = recordLog();
  const options = { maxSteps: 100, queue: {} };
  const sim = await fleetOf({ a: options, b: options });
  const owner = assignShards(QUEUE_KIND, SHARDS, ["a", "b"])[shardOf(Jobs.name, SHARDS)]!;
  const entities = sim.entities.get(owner)!;
  await sim.run(entities.pauseQueue(Jobs));
  await sim.begin(keysUpTo(20), { ms: 1 });
  await sim.advance(100);
  sim.pause(owner === "a" ? "b" : "a", 2_000);
  await sim.run(entities.resumeQueue(Jobs));
  await sim.advance(1_000);
  await sim.run(entities.pauseQueue(Jobs));
  const before = sim.attempts.length;
  await sim.advance(2_000);
  assertEquals(sim.attempts.length, before);
  await sim.run(entities.resumeQueue(Jobs));
  await sim.finish(keysUpTo(20), 10_000);
});

Deno.test("idle queues cost one read of jobs together", async () => {
  let reads = 0;
  const store = interceptedStore(new MemoryStore({ shards: 2, forgets: false }), {
    call(call, method) {
      if (/job/i.test(method)) reads++;
      return call();
    },
  });
  await using nodes = new Nodes(store as MemoryStore);
  await nodes.start("a", (entities) => {
    for (const name of keysUpTo(10)) entities.host(workflow(`kind${name}`, async () => {}), { queue: {} });
  });
  await nodes.clock.advance(QUEUE_AUDIT.everyMs);
  reads = 0;
  await nodes.clock.advance(4 * QUEUE_AUDIT.everyMs);
  assertLess(reads, 5);
  assertLess(0, reads);
});
