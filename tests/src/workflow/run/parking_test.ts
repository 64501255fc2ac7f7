// When workflows are parked, and when they are called back.

import { assertEquals } from "@std/assert";
import { durableStoresOf } from "../../../../src/entities/inspection/inspection.ts";
import { EventLoop } from "../../../../src/keyed/event_loop.ts";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { SPARE_CACHE_SLOTS, STEP_PAUSE_MS, WAITING_RUN_LIMITS } from "../../../../src/workflow/limits.ts";
import { WorkflowBacklog } from "../../../../src/workflow/run/backlog.ts";
import { Parking } from "../../../../src/workflow/run/parking.ts";
import { RunningAttempts } from "../../../../src/workflow/steps/running_attempts.ts";
import { Semaphore } from "../../../../src/base/waiting/semaphore.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { parkAll } from "../../../support/parking.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, hang, live } from "../jobs.ts";

/** Changes a setting of the library for the rest of a test. */
function override<T extends object>(settings: T, name: keyof T, value: unknown): Disposable {
  const before = settings[name];
  Object.assign(settings, { [name]: value });
  return { [Symbol.dispose]: () => void (settings[name] = before) };
}

Deno.test("WorkflowBacklog.isLong is true while a parked workflow waits to resume, so that new ones cannot overtake it", () => {
  const backlog = new WorkflowBacklog(new Semaphore(1), 1);
  while (backlog.hasSpareCacheSlot) backlog.takeCacheSlot();
  assertEquals(backlog.isLong, false);
  backlog.awaitCacheSlot({ offerCacheSlot: () => true });
  assertEquals(backlog.isLong, true);
});

test("a parked workflow that is due while its shard prepares to move resumes if the move is cancelled", async () => {
  const [clock, called] = [new ManualClock(), [] as string[]];
  const attempts = new RunningAttempts(clock, new EventLoop(clock));
  const parking = new Parking(
    { clock, attempts },
    new WorkflowBacklog(new Semaphore(1), 1),
    (key) => called.push(key) > 0,
  );
  let isMoving = true;
  const paused = attempts.pause(() => isMoving, () => delay(clock, 10));
  parking.add("a", { waiting: { for: "permit" }, steps: undefined, weight: 0, inputWeight: 0 });
  await clock.advance(0);
  assertEquals(called, []);
  isMoving = false;
  await clock.advance(STEP_PAUSE_MS);
  assertEquals([await paused, called], [false, ["a"]]);
});

test("workflows that have ended do not count towards a backlog", async () => {
  using _runs = override(WAITING_RUN_LIMITS, "most", 10);
  using _seats = override(SPARE_CACHE_SLOTS, "most", 0);
  await live((hangs, { step }) => step("s", () => hangs ? hang() : 0), async (_, clock, entities) => {
    const parkedAfter = async (name: string, count: number, hangs: boolean) => {
      for (let n = 0; n < count; n++) await at(entities, `${name} ${n}`).start(hangs).then(() => clock.advance(0));
      return durableStoresOf(entities.system).views[0]!.kinds.some(({ parked = 0 }) => parked > 0);
    };
    assertEquals(await parkedAfter("ended", 20, false), false);
    assertEquals(await parkedAfter("few", 5, true), false);
    assertEquals(await parkedAfter("many", 20, true), true);
  }, { store: new MemoryStore({ forgets: false }), options: { maxSteps: 1 } });
});

test("a workflow stays in memory while an attempt that has timed out runs, so its undo waits for that", async () => {
  using _parking = parkAll();
  const [clock, log] = [new ManualClock(), [] as string[]];
  const slowWrite = (signal: AbortSignal) =>
    delay(clock, 1_500).then(() => void log.push(signal.aborted ? "late write" : "write"));
  const code: Code = (_, { step }) =>
    step("write", ({ attempt, signal }) => attempt === 1 ? slowWrite(signal) : Promise.reject(new Error("No answer")), {
      timeout: 1_000,
      tries: 2,
      backoff: () => 100,
      undo: () => void log.push("undo"),
    });
  await live(code, (job) => job.start(0).then(() => clock.advance(3_000)), {
    clock,
    store: new MemoryStore({ forgets: false }),
  });
  assertEquals(log, ["late write", "undo"]);
});
