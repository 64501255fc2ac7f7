// Many workflows that wake at once. The store is slow in virtual time, so these tests count round trips, not CPU time.

import { assertEquals, assertLessOrEqual } from "@std/assert";
import { TIMERS_MAX } from "../../../../src/durable/limits.ts";
import { MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { Nodes } from "../../sharding/nodes.ts";

const Sleepers = workflow<number>("sleeper");

Deno.test("workflows that wake at once take few round trips, and all shards share one limit on them", async () => {
  const [count, sleepMs, roundTripMs] = [2_000, 5_000, 200];
  await using nodes = new Nodes(new MemoryStore({ forgets: false }));
  const stepsAt: number[] = [];
  let [awake, mostAwake] = [0, 0];
  const entities = await nodes.start("a", (entities) =>
    entities.host(Sleepers, async (ms, { sleep, step }) => {
      await sleep(ms);
      mostAwake = Math.max(mostAwake, ++awake - stepsAt.length);
      await step("work", () => void stepsAt.push(nodes.clock.now()));
    }));
  await nodes.run(Promise.all(Array.from({ length: count }, (_, n) => entities.at(Sleepers, `${n}`).start(sleepMs))));
  await nodes.clock.advance(sleepMs / 2);
  nodes.link("a").slowMs = roundTripMs / 2;
  await nodes.clock.advance(2 * sleepMs);
  assertEquals(stepsAt.length, count);
  assertLessOrEqual(mostAwake, TIMERS_MAX);
  assertLessOrEqual((stepsAt.at(-1)! - stepsAt[0]!) / roundTripMs, 8);
});
