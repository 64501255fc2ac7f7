// Code that computes leaves the event loop time. Only real time has slices, so these tests count, and time nothing.

import { assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { ActorSystem, ask, type Clock } from "../../../mod.ts";
import { TimeSlices } from "../../../src/keyed/time_slices.ts";
import { DurableMethodActor, Entities, entity, workflow } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";

const KEYS = Array.from({ length: 12 }, (_, n) => `${n}`);
const PATIENT = { timeout: Infinity };

/** Runs pieces that each take `ms`, and notes them, with a bar for each rest. The first letter is their kind. */
async function runPieces(names: string[], ms: number): Promise<string> {
  const manual = new ManualClock();
  const log: string[] = [];
  let usedMs = 0;
  const clock: Clock = {
    tickMs: 0,
    now: () => manual.now() + usedMs,
    schedule: (delayMs, callback) => (log.push("|"), manual.schedule(delayMs, callback)),
    yield: () => manual.yield(),
  };
  const slices = new TimeSlices(clock);
  for (const name of names) {
    const run = () => void (log.push(name), usedMs += ms);
    slices.wait(name[0]!)?.then(run) ?? run();
  }
  await manual.advance(1_000);
  return log.join(" ");
}

Deno.test("CPU-bound tasks yield after a time slice, keep their order, and alternate between kinds", async () => {
  assertEquals(await runPieces(["a1", "a2", "a3", "a4", "a5", "a6", "b1"], 10), "a1 a2 | a3 a4 | b1 a5 | a6");
});

Deno.test("short tasks run within one time slice without yielding", async () => {
  assertEquals(await runPieces(KEYS, 1), KEYS.join(" "));
});

/** `compute` blocks for a slice. `most` is how often it did that without a timer in between. */
function computations() {
  let inRow = 0;
  const timer = setInterval(() => inRow = 0, 1);
  const seen = {
    most: 0,
    compute() {
      seen.most = Math.max(seen.most, ++inRow);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 21);
    },
    [Symbol.dispose]: () => clearInterval(timer),
  };
  return seen;
}

for (const where of ["steps", "code"]) {
  Deno.test(`timers fire between workflows that compute in their ${where}`, async () => {
    using seen = computations();
    const allWait = Promise.withResolvers<void>();
    const Jobs = workflow("job", async (_: null, { step, key }) => {
      await step("work", () => key === "0" ? allWait.promise : where === "steps" && seen.compute());
      if (where === "code") seen.compute();
    });
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store: new AuditedStore() });
    entities.host(Jobs, { maxSteps: 1 });
    const jobs = KEYS.map((key) => entities.at(Jobs, key));
    await Promise.all(jobs.map((job) => job.start(null, PATIENT)));
    for (const job of jobs) while ((await job.status()).step === undefined) await system.clock.yield();
    allWait.resolve();
    await Promise.all(jobs.map((job) => job.result()));
    assertLessOrEqual(seen.most, 3);
  });
}

for (const how of ["its workflow is paused", "its process closes"]) {
  Deno.test(`a step waiting for a time slice does not start once ${how}, and runs once afterwards`, async () => {
    using seen = computations();
    const ran: string[] = [];
    const began = Promise.withResolvers<void>();
    const work = (name: string) => void (seen.compute(), ran.push(name), began.resolve());
    const Jobs = workflow("job", async (names: string[], { step }) => {
      await Promise.all(names.map((name) => step(name, () => work(name), { tries: 1 })));
    });
    const store = new AuditedStore();
    await using system = new ActorSystem();
    const first = await Entities.open(system, { store });
    first.host(Jobs);
    await Promise.all([first.at(Jobs, "wide").start(KEYS, PATIENT), began.promise]);
    if (how === "its workflow is paused") {
      await first.at(Jobs, "wide").pause();
      await first.at(Jobs, "behind").start(["behind"], PATIENT);
      await first.at(Jobs, "behind").result();
      assertEquals(ran.pop(), "behind");
    }
    await first.close({ timeout: 60_000 });
    assertLess(ran.length, KEYS.length);
    await using second = await Entities.open(system, { store });
    second.host(Jobs);
    await second.at(Jobs, "wide").resume();
    await second.at(Jobs, "wide").result();
    assertEquals(ran, KEYS);
  });
}

class Edits {
  count = 0;
  edited(): void {
    this.count++;
  }
}

for (const where of ["first handlers", "async handlers with idempotency keys", "projections"]) {
  Deno.test(`timers fire between the ${where} of durable actors`, async () => {
    using seen = computations();
    class Page extends DurableMethodActor<Edits> {
      edit(): void {
        if (where === "first handlers") seen.compute();
        this.persist({ type: "edited" });
      }
      async render(): Promise<void> {
        await Promise.resolve(seen.compute());
      }
    }
    const Pages = entity<Page>("page");
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store: new AuditedStore() });
    entities.host(Pages, () => new Page(new Edits()));
    await Promise.all(KEYS.map((key) => ask(entities.at(Pages, key)).edit({}, PATIENT)));
    if (where === "projections") {
      await Promise.all(KEYS.map((name) => entities.project(name, Pages, Edits, seen.compute).caughtUp()));
    } else if (where !== "first handlers") {
      await Promise.all(KEYS.map((key) => ask(entities.at(Pages, key, { idempotencyKey: key })).render({}, PATIENT)));
    }
    assertLessOrEqual(seen.most, 3);
  });
}
