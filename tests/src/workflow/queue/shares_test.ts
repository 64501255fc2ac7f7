// How the groups of a queue share its slots, and how many jobs it admits.

import { assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { workflow } from "../../../../src/durable/mod.ts";
import { JOBS_PER_WORKER } from "../../../../src/workflow/queue/limits.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, hang, Jobs, live } from "../jobs.ts";
import { keysUpTo } from "./distant.ts";
import { Meter, MINUTE, SECOND, startJobs } from "./meter.ts";

const tenants = (count: number, jobs = 1) => Object.fromEntries(keysUpTo(count).map((name) => [name, jobs]));

test("a free slot goes to the group with the fewest working jobs, and a lone group uses all slots", () => {
  const meter = new Meter();
  const code: Code = (tenant, { step }) => step("work", () => meter.work(tenant, tenant === "films" ? MINUTE : SECOND));
  return meter.live({ concurrency: 4 }, async (entities, clock) => {
    await entities.pauseQueue(Jobs);
    await startJobs(entities, { films: 10, clips: 20 });
    await entities.resumeQueue(Jobs);
    await clock.advance(9.5 * SECOND);
    assertEquals({ films: meter.count("films"), clips: meter.count("clips") }, { films: 2, clips: 20 });
    await clock.advance(2 * MINUTE);
    assertEquals(meter.peak("films"), 4);
  }, code);
});

test("a job keeps its place through several sleeps, although the retry of another group waits for its turn", () => {
  const meter = new Meter();
  const tookMs: number[] = [];
  const code: Code = async (tenant, { step, sleep }) => {
    if (tenant === "failing") await step("fail", () => Promise.reject(new Error("Busy")), { tries: 2 });
    const since = await step("ask", () => meter.world.clock.now());
    for (let polls = 0; polls < 3; polls++) await sleep(SECOND).then(() => step("poll", () => meter.work(tenant)));
    await step("note", () => void tookMs.push(meter.world.clock.now() - since));
  };
  const slowStart: Code = (tenant, ctx) => ctx.step("prepare", () => meter.work(tenant)).then(() => code(tenant, ctx));
  return meter.live({ concurrency: 2 }, async (entities, clock) => {
    await startJobs(entities, { failing: 1, ...tenants(30) });
    await clock.advance(2 * MINUTE);
    assertEquals(tookMs.length, 30);
    assertLessOrEqual(Math.max(...tookMs), 10 * SECOND);
  }, slowStart);
});

test("the jobs of two groups that wake together let a third group have its turn", () => {
  const meter = new Meter();
  const code: Code = async (tenant, ctx) => {
    if (tenant !== "small") await ctx.sleep(MINUTE);
    await meter.code(tenant, ctx);
  };
  return meter.live({ concurrency: 1 }, async (entities, clock) => {
    await startJobs(entities, { big: 20, large: 20 });
    await clock.advance(MINUTE + 1.5 * SECOND);
    await startJobs(entities, { small: 1 });
    await clock.advance(3 * SECOND);
    assertEquals(meter.count("small"), 1);
  }, code);
});

test("groups whose steps hang delay no other group", () => {
  const meter = new Meter();
  const code: Code = (tenant, ctx) => tenant === "healthy" ? meter.code(tenant, ctx) : ctx.step("work", hang);
  return meter.live({ groupConcurrency: 5 }, async (entities, clock) => {
    await startJobs(entities, tenants(21, 5));
    await startJobs(entities, { healthy: 1 });
    await clock.advance(10);
    assertEquals(meter.count("healthy"), 1);
  }, code);
});

test("a queue without a concurrency lets a bounded number of jobs work", () =>
  new Meter().live({ groupConcurrency: 5_000 }, async (entities, clock) => {
    await startJobs(entities, { all: JOBS_PER_WORKER + 1 });
    await clock.advance(10);
    assertEquals((await entities.queue(Jobs)).waiting, 1);
  }, (_, { step }) => step("work", hang)));

test("a queue admits no more jobs than maxSteps allows, so a pause reaches the others", () => {
  const meter = new Meter();
  return live(meter.code, async (_, clock, entities) => {
    await startJobs(entities, { all: 10 });
    await clock.advance(SECOND / 2);
    await entities.pauseQueue(Jobs);
    await clock.advance(MINUTE);
    assertEquals(meter.count(), 2);
  }, { ...meter.world, options: { maxSteps: 2, queue: { concurrency: 8 } } });
});

test("a step that waits for a job of its own queue leaves its permit to that job", () =>
  live(hang, async (_, clock, entities) => {
    const Chains = workflow<number, number>("chain");
    entities.host(Chains, (depth, { step }) =>
      step("next", async () => {
        if (depth === 3) return depth;
        await entities.at(Chains, `${depth + 1}`).start(depth + 1);
        return await entities.at(Chains, `${depth + 1}`).result();
      }), { maxSteps: 1, queue: {} });
    await entities.at(Chains, "0").start(0);
    await clock.advance(SECOND);
    assertEquals((await entities.at(Chains, "0").status()).kind, "done");
  }));

test("a rate holds for the times at which jobs begin, although they have waited for permits", () => {
  const meter = new Meter();
  // The fan-out takes all permits with one slot.
  const code: Code = (tenant, ctx) =>
    tenant !== "wide"
      ? meter.code(tenant, ctx)
      : Promise.all(keysUpTo(5).map((name) => ctx.step(name, () => meter.work(tenant, MINUTE))));
  return live(code, async (_, clock, entities) => {
    await at(entities, "wide").start("wide");
    await startJobs(entities, { plain: 6 });
    await clock.advance(3 * MINUTE);
    assertEquals(meter.count("plain"), 6);
    assertLess(meter.mostIn(9 * SECOND, "plain"), 2);
  }, { ...meter.world, options: { maxSteps: 5, queue: { rate: { count: 1, per: 10 * SECOND } } } });
});
