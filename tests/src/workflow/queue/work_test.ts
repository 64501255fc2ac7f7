// The option `concurrency`. The properties mix it with all other options, and with kills.

import { assertEquals, assertLess, assertThrows } from "@std/assert";
import { type Entities, MemoryStore, type QueueOptions, workflow } from "../../../../src/durable/mod.ts";
import { QUEUE_POSITION_REUSES_MAX, STEPS_MAX } from "../../../../src/workflow/limits.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, hang, Jobs, live, liveAndDie, newWorld } from "../jobs.ts";
import { alarmOf } from "../stories.ts";

const HOUR = 3_600_000;
const fail = () => Promise.reject(new Error("No answer"));
const keysUpTo = (length: number) => Array.from({ length }, (_, n) => `${n}`);
const queued = (queue: QueueOptions<unknown>, world = newWorld()) => ({ ...world, options: { strict: true, queue } });

/** Each job gets its key as its input. */
async function start(entities: Entities, ...keys: string[]): Promise<void> {
  for (const key of keys) await at(entities, key).start(key);
}

async function countsOf(entities: Entities): Promise<string> {
  const { running, idle, waiting } = await entities.queue(Jobs);
  return `${running} running, ${idle} idle, ${waiting} waiting`;
}

const Children = workflow("child", (_: void, { sleep }) => sleep(HOUR));
const WAITS: Record<string, Code> = {
  "a short back-off": (_, { step }) => step("s", fail, { backoff: () => 200 }),
  "a long back-off": (_, { step }) => step("s", fail, { backoff: () => HOUR }),
  "a sleep": (_, { sleep }) => sleep(200),
  "a message": (_, { receive }) => receive("note"),
  "a child": (_, { call }) => call(Children, "1", undefined),
  "a fix of its code": fail,
  "a fix of its step": (_, { step }) => step("s", () => new WeakMap() as never),
};

for (const [what, wait] of Object.entries(WAITS)) {
  test(`a job that waits for ${what} holds no slot`, () =>
    live((key, ctx) => key === "a" ? wait(key, ctx) : ctx.step("s", hang), async (_, clock, entities) => {
      entities.host(Children);
      await start(entities, "a", "b", "c");
      await clock.advance(100);
      assertEquals(await entities.queue(Jobs), {
        ...{ concurrency: 1, limit: Infinity, groupLimit: Infinity, running: 1, idle: 1, waiting: 1, oldestMs: 100 },
        runningKeys: ["b"],
        groups: [{ name: "", running: 1, idle: 1, waiting: 1 }],
      });
    }, queued({ concurrency: 1 })));
}

test("a job keeps its slot between steps, and while one of its steps runs beside a back-off", async () => {
  const [world, began] = [queued({ concurrency: 1 }), [] as string[]];
  await live(async (key, { step }) => {
    const work = () => (began.push(`${key}`), delay(world.clock, 100));
    await Promise.all([
      step("one", work),
      step("flaky", ({ attempt }) => attempt > 1 || fail(), { backoff: () => 10 }),
    ]);
    await step("two", work);
  }, async (_, clock, entities) => {
    await start(entities, "a", "b");
    await clock.advance(1_000);
  }, world);
  assertEquals(began.join(""), "aabb");
});

/** The order after a pause, in which the jobs `returning` became ready and the jobs `fresh` started. */
async function orderOf(wait: "retry" | "sleep", returning: string[], fresh: string[], queue?: QueueOptions<unknown>) {
  const began: unknown[] = [];
  await live(async (key, { step, sleep }) => {
    const waits = returning.includes(`${key}`) ? wait : undefined;
    if (waits === "sleep") await sleep(1_000);
    await step("s", ({ attempt }) => waits === "retry" && attempt === 1 ? fail() : began.push(key), {
      backoff: () => 1_000,
    });
  }, async (_, clock, entities) => {
    await start(entities, ...returning);
    await clock.advance(100);
    await entities.pauseQueue(Jobs);
    await start(entities, ...fresh);
    await clock.advance(5_000);
    assertEquals(await countsOf(entities), `0 running, 0 idle, ${returning.length + fresh.length} waiting`);
    assertEquals((await entities.queue(Jobs)).oldestMs, fresh.length > 0 ? 5_000 : 4_100);
    assertEquals([began, (await at(entities, returning[0]).status()).waits], [[], "queue"]);
    await entities.resumeQueue(Jobs);
    await clock.advance(100);
  }, queued({ concurrency: 1, ...queue }));
  return began.join(" ");
}

test("a retried job goes to the back of the queue, and a job that has slept keeps its place", async () => {
  assertEquals(await orderOf("retry", ["old"], ["new"]), "new old");
  assertEquals(await orderOf("sleep", ["old"], ["new"]), "old new");
});

test("jobs that re-enter the queue after a retry or sleep obey priorities and group round-robin", async () => {
  const group = (key: unknown) => `${key}`[0]!;
  assertEquals(await orderOf("retry", ["4", "2"], ["3", "1"], { priority: Number }), "1 2 3 4");
  assertEquals(await orderOf("sleep", ["a1", "a2", "a3"], ["b1", "b2"], { group }), "a1 b1 a2 b2 a3");
  assertEquals(await orderOf("sleep", ["a1", "a2", "b1", "b2"], [], { group }), "a1 b1 a2 b2");
});

test("the rate limit delays a retried job unless countRetries is false", async () => {
  for (const countRetries of [false, true, undefined]) {
    await live(
      (_, { step }) => step("s", ({ attempt }) => attempt > 1 ? hang() : fail()),
      async (_, clock, entities) => {
        await start(entities, "a", "b");
        await clock.advance(5_000);
        assertEquals(
          await countsOf(entities),
          countRetries === false ? "1 running, 0 idle, 1 waiting" : "0 running, 0 idle, 2 waiting",
        );
      },
      queued({ concurrency: 2, rate: { count: 1, per: HOUR, countRetries } }),
    );
  }
});

test("a job that goes to sleep gives its slot up, wherever the process is killed", async () => {
  await killEverywhere({
    async run(entities) {
      entities.host(Jobs, (_, { sleep }) => sleep(2 * HOUR), { queue: { concurrency: 1 } });
      await start(entities, "a");
      await alarmOf(entities)(1);
      assertEquals((await entities.queue(Jobs)).running, 0);
    },
  });
});

test("jobs that poll in a loop do not starve a later job", async () => {
  const world = queued({ concurrency: 1 }, { store: new MemoryStore({ forgets: false }), clock: new ManualClock() });
  await live(async (key, { step, sleep }) => {
    while (key !== "late") await step("poll", () => delay(world.clock, 100)).then(() => sleep(1));
  }, async (_, clock, entities) => {
    await start(entities, "a", "b", "late");
    await clock.advance(200 * (QUEUE_POSITION_REUSES_MAX + 2));
    assertEquals((await at(entities, "late").status()).kind, "done");
  }, world);
});

test("limit and groupLimit count idle jobs, and busy: replace cancels an idle job", async () => {
  for (const queue of [{ limit: 1 }, { groupLimit: 1 }, { groupLimit: 1, busy: "replace" as const }]) {
    await live(WAITS["a message"]!, async (job, clock, entities) => {
      for (const key of ["a", "b"]) await start(entities, key).then(() => clock.advance(100));
      assertEquals(await countsOf(entities), `0 running, 1 idle, ${queue.busy ? 0 : 1} waiting`);
      assertEquals((await job.status()).kind, queue.busy ? "undone" : "running");
    }, queued({ concurrency: 5, ...queue }));
  }
});

test("after a crash, cancel() drops a step that waits for a queue slot, and the undo waits for a slot", async () => {
  const [world, effects] = [queued({ concurrency: 1 }), [] as string[]];
  const code: Code = async (_, { step, sleep }) => {
    await step("charge", () => effects.push("charge"), { undo: () => effects.push("refund") });
    await sleep(1_000);
    await step("ship", () => effects.push("ship"), { undo: () => effects.push("recall") });
  };
  await liveAndDie(code, async (job, clock, entities) => {
    await job.start(0);
    await clock.advance(100);
    await entities.pauseQueue(Jobs);
    await clock.advance(2_000);
  }, world);
  await live(code, async (job, clock, entities) => {
    await job.cancel();
    await clock.advance(1_000);
    assertEquals(effects, ["charge"]);
    await entities.resumeQueue(Jobs);
    await clock.advance(1_000);
    assertEquals([effects, await countsOf(entities)], [["charge", "refund"], "0 running, 0 idle, 0 waiting"]);
  }, world);
});

test("adding `concurrency` frees the slots of sleeping jobs, and after its removal they obey `limit`", async () => {
  const world = { store: new MemoryStore({ forgets: false }), clock: new ManualClock() };
  const limit = 9;
  let [working, most, done] = [0, 0, 0];
  const code: Code = async (_, { step, sleep }) => {
    await sleep(HOUR);
    await step("s", () => (most = Math.max(most, ++working), delay(world.clock, 10).then(() => (working--, done++))));
  };
  await live(code, async (_, clock, entities) => {
    await start(entities, ...keysUpTo(limit + 2));
    await clock.advance(100);
  }, queued({ limit }, world));
  await live(code, async (_, clock, entities) => {
    await clock.advance(100);
    assertEquals(await countsOf(entities), `0 running, ${limit + 2} idle, 0 waiting`);
  }, queued({ concurrency: 2 }, world));
  await live(code, (_, clock) => clock.advance(2 * HOUR), queued({ limit: 3 }, world));
  assertEquals([done, most], [limit + 2, 3]);
});

test("a closing process does not keep admitting jobs from the queue's backlog", async () => {
  const world = queued({ concurrency: 2 });
  let begun = 0;
  await live((key, { step }) => {
    begun = Math.max(begun, Number(key));
    return step("s", () => delay(world.clock, key === "0" ? 1_000 : 100));
  }, async (_, clock, entities) => {
    await start(entities, ...keysUpTo(10));
    await clock.advance(10);
    await Promise.all([entities.close({ timeout: 2_000 }), clock.advance(2_000)]);
  }, world);
  assertLess(begun, 4);
});

test("the default of maxSteps does not limit a queue", async () => {
  let begun = 0;
  await live((_, { step }) => step("s", () => (begun++, hang())), async (_, clock, entities) => {
    await start(entities, ...keysUpTo(STEPS_MAX + 2));
    await clock.advance(100);
  }, queued({ concurrency: STEPS_MAX + 1 }));
  assertEquals(begun, STEPS_MAX + 1);
});

test("an invalid concurrency is refused", () =>
  live(hang, (_job, _clock, entities) => {
    for (const concurrency of [0, -1, 1.5, NaN, "3", null, { limit: 3 }] as number[]) {
      assertThrows(() => entities.host(Children, { queue: { concurrency } }), Error, "queue.concurrency");
    }
    return Promise.resolve();
  }));
