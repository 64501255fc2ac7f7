// Code that computes leaves the event loop time. Only real time has slices, so these tests count, and time nothing.

import { assertEquals, assertLessOrEqual } from "@std/assert";
import { ActorSystem, ask, type Clock } from "../../../../mod.ts";
import { TimeSlices } from "../../../../src/durable/common/time_slices.ts";
import { DurableMethodActor, Entities, entity, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";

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

Deno.test("pieces rest after a slice, keep their order, and take turns by kind", async () => {
  assertEquals(await runPieces(["a1", "a2", "a3", "a4", "a5", "a6", "b1"], 10), "a1 a2 | a3 a4 | b1 a5 | a6");
});

Deno.test("quick pieces do not rest", async () => {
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

for (const [where, maxSteps] of [["steps", 1], ["steps", 100], ["code", 100]] as const) {
  Deno.test(`timers fire between workflows that compute in their ${where}, with ${maxSteps} permits`, async () => {
    using seen = computations();
    const Jobs = workflow("job", async (_: null, { step }) => {
      await step("work", () => where === "steps" ? seen.compute() : undefined);
      if (where === "code") seen.compute();
    });
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store: new MemoryStore() });
    entities.host(Jobs, { maxSteps });
    await Promise.all(KEYS.map((key) => entities.at(Jobs, key).start(null, PATIENT)));
    await Promise.all(KEYS.map((key) => entities.at(Jobs, key).result()));
    assertLessOrEqual(seen.most, 3);
  });
}

Deno.test("a step that rests does not begin once its process closes, and runs once in the next", async () => {
  using seen = computations();
  const store = new MemoryStore();
  const ran: string[] = [];
  const third = Promise.withResolvers<void>();
  const Jobs = workflow("job", (_: null, { step, key }) =>
    step("work", () => {
      seen.compute();
      if (ran.push(key) === 3) third.resolve();
    }, { tries: 1 }));
  await using system = new ActorSystem();
  const first = await Entities.open(system, { store });
  first.host(Jobs);
  const started = Promise.all(KEYS.map((key) => first.at(Jobs, key).start(null, PATIENT)));
  await Promise.all([started, third.promise]);
  const before = ran.length;
  await first.close({ timeout: 60_000 });
  assertEquals(ran.length, before);
  await using second = await Entities.open(system, { store });
  second.host(Jobs);
  await Promise.all(KEYS.map((key) => second.at(Jobs, key).result()));
  assertEquals(ran.toSorted(), KEYS.toSorted());
});

Deno.test("a step that rests does not begin once its workflow is paused", async () => {
  using seen = computations();
  const ran: string[] = [];
  const began = Promise.withResolvers<void>();
  const Jobs = workflow("job", (_: null, { step, key }) =>
    step("work", () => {
      seen.compute();
      ran.push(key);
      began.resolve();
    }));
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  entities.host(Jobs);
  const jobs = [...KEYS, "paused", "last"].map((key) => entities.at(Jobs, key));
  await Promise.all([...jobs.map((job) => job.start(null, PATIENT)), began.promise]);
  await entities.at(Jobs, "paused").pause();
  await entities.at(Jobs, "last").result();
  assertEquals(ran.includes("paused"), false);
});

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
    await using entities = await Entities.open(system, { store: new MemoryStore() });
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
