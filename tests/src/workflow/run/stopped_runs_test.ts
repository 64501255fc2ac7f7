// Needs its own isolate: it replaces the statistics of the heap.
// A run that has stopped delivers nothing more to its code, because another process may already be running it.

import process from "node:process";
import { assertEquals, assertLess } from "@std/assert";
import { ActorSystem, systemClock } from "../../../../mod.ts";
import { Replay } from "../../../../src/workflow/code/replay.ts";
import { Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { countingClock } from "../../../sim/guarantees/world/counting_clock.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";
import { upTo } from "../../durable/workers.ts";
import { at, type Code, delay, Jobs, live } from "../jobs.ts";

const MB = 1_048_576;

// In this heap, only four results of 300,000 characters may be committed at a time.
process.getBuiltinModule("node:v8").getHeapStatistics = () =>
  ({ "used_heap_size": 10 * MB, "heap_size_limit": 160 * MB }) as never;

test("a run that stops while its large result is queued does not deliver that result", async () => {
  const clock = new ManualClock();
  const store = interceptedStore(new MemoryStore({ forgets: false }), {
    commit: (commit) => clock.now() > 0 ? delay(clock, 1_000).then(commit) : commit(),
  });
  const { deliver } = Replay.prototype;
  let deliveries = 0;
  using stack = new DisposableStack();
  stack.defer(() => void (Replay.prototype.deliver = deliver));
  Replay.prototype.deliver = function (stimulus) {
    deliveries++;
    return deliver.call(this, stimulus);
  };
  const code: Code = (_, { step }) => step("render", () => delay(clock, 10).then(() => "x".repeat(300_000)));
  await live(code, async (_, __, entities) => {
    for (const key of upTo(20)) await at(entities, `${key}`).start(1);
    await clock.advance(50);
    await Promise.all([entities.close({ timeout: 0 }), clock.advance(60_000)]);
  }, { store, clock });
  assertEquals(deliveries, 4);
});

test("a run that stops while it delivers stored outcomes does not deliver the rest", async () => {
  // The code takes 10 ms for each outcome, so it yields to the event loop between them.
  let delivered = 0;
  await using system = new ActorSystem({ clock: { ...systemClock, now: () => 10 * delivered } });
  const entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
  const [begun, service, delivering] = upTo(3).map(() => Promise.withResolvers<void>());
  entities.host(Jobs, (_, { step }) =>
    Promise.all(
      upTo(50).map(async (n) => {
        await step(`step ${n}`, () => (n === 49 && begun!.resolve(), service!.promise));
        delivered++;
        delivering!.resolve();
      }),
    ));
  await at(entities).start(1);
  await begun!.promise;
  // While the workflow is paused, the outcomes are stored without its code.
  await at(entities).pause();
  service!.resolve();
  for (const _ of upTo(20)) await systemClock.yield();
  await Promise.all([at(entities).resume(), delivering!.promise]);
  await entities.close({ timeout: 0 });
  for (const _ of upTo(200)) await systemClock.yield();
  assertLess(delivered, 50);
});

test("a run that waits to retry a refused commit leaves no timer behind at a shutdown", async () => {
  const time = new ManualClock();
  const clock = countingClock(time);
  const store = new FaultyStore(new MemoryStore({ forgets: false }));
  const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store });
  entities.host(Jobs, (_, { step }) => step("work", () => delay(time, 10)));
  await at(entities).start(1);
  await time.advance(5);
  store.fault = () => "full";
  await time.advance(100);
  await entities.close();
  await system.shutdown();
  assertEquals([...clock.pending], []);
});
