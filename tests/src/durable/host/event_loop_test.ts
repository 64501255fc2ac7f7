// The timer that notices a blocked event loop must not fail a test that checks for leaks.

import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { backgroundClock, systemClock } from "../../../../src/clock.ts";
import { Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { LAG_TICK_MS } from "../../../../src/limits.ts";
import { at, Jobs, test } from "../workflow/jobs.ts";

test("the steps of a workflow share one timer for the event loop, which ends with them", async () => {
  const { schedule } = backgroundClock;
  const timers = { set: 0, cancelled: 0 };
  backgroundClock.schedule = (ms, callback) => {
    if (ms !== LAG_TICK_MS) return schedule(ms, callback);
    timers.set++;
    return { cancel: () => void timers.cancelled++ };
  };
  try {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store: new MemoryStore() });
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
