// Pausing a queue, and the rates of its groups: through kills, deployments and bad input.

import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { type Entities, type QueueOptions, workflow } from "../../../../src/durable/mod.ts";
import { killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Jobs, live, newWorld } from "../jobs.ts";
import { alarmOf, HOUR, sample } from "../stories.ts";

const hour = (): number => Math.round(Date.now() / HOUR);
const tellsHour: Code = () => Promise.resolve(hour());

/** The input of a job is its group. */
function rated(count: number, per = HOUR, limit = 1): { queue: QueueOptions<unknown> } {
  return { queue: { limit, group: String, groupRate: { count, per } } };
}

/** Starts jobs, each in the group of its first letter. */
async function start(entities: Entities, keys: string): Promise<void> {
  for (const key of keys.split(" ")) await at(entities, key).start(key[0]);
}

function results(entities: Entities, keys: string): Promise<unknown[]> {
  return Promise.all(keys.split(" ").map((key) => at(entities, key).result()));
}

test("a group obeys groupRate even after its queue was empty, and delays no other group", async () => {
  await killEverywhere({
    async run(entities) {
      entities.host(Jobs, tellsHour, rated(2));
      await start(entities, "a1 a2");
      await results(entities, "a1 a2");
      await start(entities, "a3 a4 a5 b1");
      assertEquals(await results(entities, "a1 a2 a3 a4 a5 b1"), [0, 0, 1, 1, 2, 0]);
    },
  }, sample());
});

test("children that share a slot wait for the rate of their group, and hold up no other group's", async () => {
  await killEverywhere({
    async run(entities) {
      entities.host(Jobs, async (group, { key, call }) => {
        const children = { a: [1, 2, 3, 4], b: [1] }[key];
        return children ? await Promise.all(children.map((n) => call(Jobs, key + n, group))) : hour();
      }, rated(2, HOUR, 2));
      await start(entities, "a");
      await alarmOf(entities)(0.25);
      await start(entities, "b");
      assertEquals(await results(entities, "a b"), [[0, 1, 1, 2], [0]]);
    },
  }, sample());
});

test("a changed or removed groupRate applies to workflows that are already waiting", async () => {
  const changes = [[rated(1), [1, 2]], [rated(2, 9 * HOUR), [0, 9]], [{ queue: {} }, [0, 0]]] as const;
  for (const [options, hours] of changes) {
    const world = newWorld();
    await live(tellsHour, async (_, clock, entities) => {
      await start(entities, "a1 a2 a3");
      await clock.advance(1_000);
      assertEquals((await entities.queue(Jobs)).groupRate, { count: 1, per: 9 * HOUR });
    }, { ...world, options: rated(1, 9 * HOUR) });
    await live(tellsHour, async (_, clock, entities) => {
      await clock.advance(20 * HOUR);
      assertEquals(await results(entities, "a2 a3"), [...hours]);
    }, { ...world, options });
  }
});

test("workflows whose code was broken do not all begin at once when it is repaired", async () => {
  const world = { ...newWorld(), options: rated(1, HOUR, Infinity) };
  await live(() => Promise.reject(new Error("bug")), async (_, clock, entities) => {
    await start(entities, "a1 a2 a3");
    await clock.advance(5 * HOUR);
  }, world);
  await live(tellsHour, async (_, clock, entities) => {
    await clock.advance(5 * HOUR);
    assertEquals((await results(entities, "a1 a2 a3")).sort(), [5, 6, 7]);
  }, world);
});

test("pauseQueue() survives a restart, accepts starts, and holds the child of a running parent", async () => {
  const world = { ...newWorld(), options: { queue: { limit: 2 } } };
  const code: Code = async (input, { sleep, call }) => {
    if (input !== "parent") return hour();
    await sleep(HOUR);
    return await call(Jobs, "child", "");
  };
  await live(code, async (job, clock, entities) => {
    await job.start("parent");
    await clock.settle();
    assertEquals([await entities.pauseQueue(Jobs), await entities.pauseQueue(Jobs)], [true, false]);
    await start(entities, "b");
  }, world);
  await live(code, async (_, clock, entities) => {
    await start(entities, "c");
    await clock.advance(3 * HOUR);
    const { isPaused, running, waiting } = await entities.queue(Jobs);
    assertEquals([isPaused, running, waiting], [true, 1, 3]);
    assertEquals([await entities.resumeQueue(Jobs), await entities.resumeQueue(Jobs)], [true, false]);
    assertEquals(await results(entities, "a b c"), [3, 3, 3]);
    assertEquals("isPaused" in await entities.queue(Jobs), false);
  }, world);
});

test("a queue whose option was removed can be resumed, but not paused", async () => {
  const world = newWorld();
  await live(tellsHour, async (job, clock, entities) => {
    await entities.pauseQueue(Jobs);
    await job.start(1);
    await clock.settle();
  }, { ...world, options: { queue: {} } });
  await live(tellsHour, async (job, _, entities) => {
    await assertRejects(() => entities.pauseQueue(Jobs), TypeError, "host the kind with a queue");
    assertEquals([await entities.resumeQueue(Jobs), await job.result()], [true, 0]);
  }, world);
});

test("a wrong group rate is refused, and so is resuming a kind without a queue", () =>
  live(tellsHour, async (_job, _clock, entities) => {
    const refuses = (groupRate: unknown, text: string, group: unknown = String) =>
      assertThrows(
        () => entities.host(workflow("x"), async () => {}, { queue: { group, groupRate } as never }),
        Error,
        text,
      );
    for (const rate of [5, null, { count: 0, per: 1 }, { count: 1.5, per: 1 }]) refuses(rate, "groupRate.count");
    for (const per of [0, "1s", Infinity, undefined]) refuses({ count: 1, per }, "groupRate.per");
    refuses({ count: 1, per: 1, countRetries: true }, 'no option "countRetries"');
    refuses({ count: 1, per: 1 }, "needs queue.group", null);
    await assertRejects(() => entities.resumeQueue(Jobs), TypeError, 'Cannot resume the queue of "job"');
  }));

test("workflows that missed their rate-limited start time still wait for resumeQueue()", async () => {
  const world = { ...newWorld(), options: { queue: { rate: { count: 1, per: HOUR } } } };
  await live(() => Promise.reject(new Error("bug")), async (_, clock, entities) => {
    await start(entities, "a1 a2 a3");
    await clock.advance(5 * HOUR);
    await entities.pauseQueue(Jobs);
  }, world);
  await live(tellsHour, async (_, clock, entities) => {
    await clock.advance(5 * HOUR);
    await entities.resumeQueue(Jobs);
    await clock.advance(5 * HOUR);
    assertEquals(await results(entities, "a1 a2 a3"), [10, 11, 12]);
  }, world);
});
