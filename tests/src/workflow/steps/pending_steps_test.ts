// A step that has not begun stays cancellable in the next process, and one that has begun is finished and undone.

import { assert, assertEquals } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import type { ManualClock } from "../../../../src/testing/spi.ts";
import { parkAll } from "../../../support/parking.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, hang, Jobs, live, liveAndDie, newWorld } from "../jobs.ts";

const KEYS = ["a", "b", "c"];
const OPTIONS = { maxSteps: 1, strict: true, rerun: "replace", timeout: 60_000 } as const;

/** Jobs whose one step takes as long as `work`. */
function billing(effects: string[], work: () => Promise<void>): Code {
  return async (input, { key, step }) => {
    if (input === "nothing") return;
    await step("charge", () => (effects.push(`charge ${key}`), work()), { undo: () => effects.push(`refund ${key}`) });
  };
}

async function startAll(_: unknown, clock: ManualClock, entities: Entities): Promise<void> {
  for (const key of KEYS) await at(entities, key).start(0);
  await clock.advance(10);
}

type World = Parameters<typeof liveAndDie>[2];

const ENDS: Record<string, (code: Code, world: World) => Promise<unknown>> = {
  "a plain close": (code, world) => live(code, startAll, world),
  "a close with a timeout": (code, world) =>
    live(code, async (job, clock, entities) => {
      await startAll(job, clock, entities);
      await Promise.all([entities.close({ timeout: 100 }), clock.advance(100)]);
    }, world),
  "two closes": async (code, world) => {
    await live(code, startAll, world);
    await live(code, (_, clock) => clock.advance(10), world);
  },
  "a close right after the start": (code, world) =>
    live(code, async (job, clock, entities) => {
      await job.start(0);
      await clock.advance(10);
      for (const key of KEYS.slice(1)) await at(entities, key).start(0);
      // A workflow that starts in the next process's first millisecond counts as new, and overtakes the resumed ones.
    }, world).then(() => world.clock.advance(1)),
  "parking and a crash": async (code, world) => {
    using _parking = parkAll();
    await liveAndDie(code, startAll, world);
  },
};

const STOPS: Record<string, (entities: Entities, clock: ManualClock) => Promise<unknown>> = {
  "a cancel": (entities) => Promise.all(KEYS.map((key) => at(entities, key).cancel())),
  "a replacing start": (entities) => Promise.all(KEYS.map((key) => at(entities, key).start("nothing"))),
  "a timeout": (_, clock) => clock.advance(OPTIONS.timeout),
};

for (const [ending, end] of Object.entries(ENDS)) {
  test(`after ${ending}, every way to stop a workflow drops the steps that never started`, async () => {
    for (const [stopping, stop] of Object.entries(STOPS)) {
      const [world, effects, bank] = [
        { ...newWorld(), options: OPTIONS },
        [] as string[],
        Promise.withResolvers<void>(),
      ];
      await end(billing([], hang), world);
      await live(billing(effects, () => bank.promise), async (_, clock, entities) => {
        await clock.advance(10);
        await stop(entities, clock);
        bank.resolve();
        await clock.advance(1_000);
      }, world);
      // One of the parked jobs had come back on a seat, and was about to begin.
      const certain = effects.filter((effect) => !ending.includes("crash") || !effect.endsWith("b"));
      assertEquals(certain, ["charge a", "refund a"], stopping);
    }
  });
}

test("only the step that was interrupted is reported as repeated", async () => {
  const [world, repeated] = [{ ...newWorld(), options: { maxSteps: 1, steps: { tries: 1 } } }, [] as string[]];
  await live(billing([], hang), startAll, world);
  await live(billing([], () => Promise.resolve()), async (_, clock, entities) => {
    const events = Array.fromAsync(entities.events);
    await clock.advance(1_000);
    await entities.close();
    for (const event of await events) if (event.kind === "step-repeated") repeated.push(event.key);
  }, world);
  assertEquals(repeated, ["a"]);
});

test("a step that was stored as not begun, and then begins, is undone after a crash", async () => {
  const [world, effects] = [{ ...newWorld(), options: OPTIONS }, [] as string[]];
  await live(billing([], hang), startAll, world);
  await liveAndDie(billing(effects, hang), async (_, clock, entities) => {
    await clock.advance(10);
    for (const key of KEYS) await at(entities, key).cancel();
  }, { ...world, options: { ...OPTIONS, maxSteps: 3 } });
  await live(billing(effects, () => Promise.resolve()), (_, clock) => clock.advance(1_000), world);
  assertEquals(effects.filter((effect) => effect.startsWith("refund")).sort(), KEYS.map((key) => `refund ${key}`));
});

test("a step that gets its permit instead of being parked is undone after a crash", async () => {
  const world = { ...newWorld(), options: { maxSteps: 2, strict: true, queue: { concurrency: 3 } } };
  const [effects, others] = [[] as string[], Promise.withResolvers<void>()];
  const codeWith = (work: () => Promise<void>): Code => (input, ctx) => {
    if (ctx.key !== "a") return ctx.step("other", () => others.promise);
    // The retry keeps the job in memory, and its back-off has stored that no later step has begun.
    const retried = ctx.step("retried", ({ attempt }) => attempt > 1 ? work() : Promise.reject(new Error("No answer")));
    return Promise.all([retried, ctx.sleep(6_000).then(() => billing(effects, work)(input, ctx))]);
  };
  {
    using _parking = parkAll();
    await liveAndDie(codeWith(hang), async (job, clock, entities) => {
      for (const key of KEYS) await at(entities, key).start(0).then(() => clock.advance(2_500));
      others.resolve();
      await clock.advance(10);
      await job.cancel();
    }, world);
  }
  await live(codeWith(() => Promise.resolve()), (_, clock) => clock.advance(1_000), world);
  assertEquals(effects, ["charge a", "charge a", "refund a"]);
});

test("a cancel drops the steps that waited while their shards moved", async () => {
  const [sim, store] = [new Simulation({ seed: 1 }), new MemoryStore({ forgets: false })];
  const effects = { a: [] as string[], b: [] as string[] };
  const serve = (host: "a" | "b") =>
    sim.start(host, async (process) => {
      const [system, node] = [new ActorSystem(process), new ClusterNode(host, process.addr, process)];
      await node.join(["a:7000"]);
      const entities = await Entities.open(system, { store: process.reach(store), node });
      entities.host(Jobs, billing(effects[host], () => delay(system.clock as ManualClock, 8_000)), { maxSteps: 1 });
      return entities;
    });
  const entities = await serve("a");
  const jobs = Array.from({ length: 20 }, (_, n) => at(entities, `${n}`));
  await sim.run(Promise.all(jobs.map((job) => job.start(0))));
  await serve("b");
  await sim.advance(20_000);
  assert(effects.b.length > 0, "No shard has moved");
  await sim.run(Promise.all(jobs.map((job) => job.cancel())));
  const charges = () => [...effects.a, ...effects.b].filter((effect) => effect.startsWith("charge"));
  const before = charges();
  await sim.advance(10_000);
  assertEquals(charges(), before);
});
