import { assertEquals, assertMatch } from "@std/assert";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem } from "../../../mod.ts";
import { backgroundClock, systemClock } from "../../../src/base/clock.ts";
import { EventLoop } from "../../../src/keyed/event_loop.ts";
import { Entities, StoreError } from "../../../src/durable/mod.ts";
import { LAG_TICK_MS } from "../../../src/base/limits.ts";
import { AuditedStore } from "../../support/audited.ts";
import { test } from "../../support/pure.ts";
import { at, Jobs } from "../workflow/jobs.ts";

// The timer that notices a blocked event loop must not fail a test that checks for leaks.
test("the steps of a workflow share one event loop lag timer, which is cancelled when they end", async () => {
  const { schedule } = backgroundClock;
  const timers = { set: 0, cancelled: 0 };
  backgroundClock.schedule = (ms, callback) => {
    if (ms !== LAG_TICK_MS) return schedule(ms, callback);
    timers.set++;
    return { cancel: () => void timers.cancelled++ };
  };
  try {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store: new AuditedStore() });
    entities.host(Jobs, async (_, { step }) => {
      for (const name of "abc") await step(name, () => systemClock.yield());
    });
    await at(entities).start(1);
    await at(entities).result();
    await systemClock.yield();
    assertEquals(timers, { set: 1, cancelled: 1 });
  } finally {
    backgroundClock.schedule = schedule;
  }
});

test("a store-unreachable error mentions recent event loop lag once", async () => {
  const sim = new Simulation({ seed: 1 });
  const loop = await sim.start("a", ({ clock }) => new EventLoop(clock));
  const textOf = (error: Error = new StoreError("unreachable", "Silent")) => loop.explain(loop.explain(error)).message;
  loop.watchReplica();
  assertEquals(textOf(), "Silent");
  sim.pause("a", 4_000);
  await sim.advance(8_000);
  assertMatch(textOf(), /^Silent\. The cause may be this process, whose event loop was late by \d s$/);
  assertEquals(textOf(new StoreError("full", "Full")), "Full");
  await sim.advance(15_000);
  assertEquals(textOf(), "Silent");
});
