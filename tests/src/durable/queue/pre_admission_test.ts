// Jobs that are admitted ahead: they save commits, and nothing else changes for them.

import { assert, assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { MemoryStore, type QueueOptions, type StepContext } from "../../../../src/durable/mod.ts";
import { ShardDispatchers } from "../../../../src/durable/queue/shard_dispatchers.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { SeededRandom } from "../../../../src/testing/mod.ts";
import { killEverywhere } from "../../../support/audited.ts";
import { isLong } from "../../../support/long.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../sharding/nodes.ts";
import { at, type Code, delay, hang, Jobs, live, liveAndDie, newWorld } from "../workflow/jobs.ts";
import { sample } from "../workflow/stories.ts";
import { awaitEnds, fill, keysUpTo, play, TRIP_MS } from "./distant.ts";
import { forceWindow } from "./open_window.ts";

/** The trips to the store for which a slot is idle between two jobs, in the second half of a backlog. */
function idleTrips(queue: QueueOptions<unknown>, jobMs: number): Promise<number> {
  return play(async ({ entities, clock }) => {
    const [keys, begins, ends] = [keysUpTo(40), [] as number[], [] as number[]];
    const work = () => (begins.push(clock.now()), delay(clock, jobMs).then(() => void ends.push(clock.now())));
    entities.host(Jobs, (_, { step }) => step("work", work), { queue });
    await fill(entities, keys);
    await entities.resumeQueue(Jobs);
    await awaitEnds(entities, keys);
    return Math.min(...begins.slice(20).map((begin, n) => begin - ends[20 + n - queue.concurrency!]!)) / TRIP_MS;
  });
}

test("a slot passes from one quick job to the next in one commit", async () => {
  assertEquals(await idleTrips({ concurrency: 2 }, 20), 1);
});

test("a queue pre-admits no job if jobs are slow, run one at a time, or have another limit", async () => {
  assertEquals(await idleTrips({ concurrency: 2 }, 600), 3);
  assertEquals(await idleTrips({ concurrency: 1 }, 20), 3);
  const rate = { count: 1_000, per: 1_000 };
  for (const limits of [{ limit: 100 }, { groupLimit: 100 }, { rate }, { groupRate: rate }]) {
    assertEquals(await idleTrips({ concurrency: 2, group: String, ...limits }, 20), 3);
  }
});

const EVENTS = ["nothing", "urgent", "tenant", "pause", "timed pause", "cancel", "slow", "failures", "sleeps"] as const;

/** Runs 100 quick jobs, and lets something happen after the first 40. */
function playEvent(event: typeof EVENTS[number], concurrency: number, random: SeededRandom): Promise<void> {
  return play(async ({ entities, clock }) => {
    const [keys, began] = [keysUpTo(100), [] as string[]];
    const waitedFor: number[] = [];
    let [working, most, isSlow] = [0, 0, false];
    entities.host(Jobs, async (_, { key, step, sleep }) => {
      const isOdd = Number(key) % 20 === 19;
      const work = async ({ attempt }: StepContext, isFirst = true) => {
        most = Math.max(most, ++working);
        if (attempt === 1 && isFirst) began.push(key);
        await delay(clock, isSlow ? 3_000 : 8 + Math.floor(4 * random.next()));
        working--;
        if (event === "failures" && isOdd && attempt === 1) throw new Error("No answer");
      };
      await step("work", work, { backoff: () => 30 });
      if (event !== "sleeps" || !isOdd) return;
      await sleep(30);
      const before = began.length;
      await step("more", (ctx) => (waitedFor.push(began.length - before), work(ctx, false)));
    }, {
      queue: {
        concurrency,
        group: (key) => key === "tenant" ? "b" : "a",
        priority: (key) => key === "urgent" ? -1 : 0,
      },
    });
    await fill(entities, keys);
    await entities.resumeQueue(Jobs);
    while (began.length < 40) await delay(clock, 1 + 9 * random.next());
    const { running, waiting, runningKeys, groups } = await entities.queue(Jobs);
    assertLessOrEqual(Math.max(running, runningKeys.length, groups[0]!.running), concurrency);
    assertLessOrEqual(Math.abs(keys.length - waiting - began.length), 2 * concurrency);
    let cancelled: string | undefined;
    if (event === "urgent" || event === "tenant") {
      await at(entities, event).start(event);
      const before = began.length;
      await at(entities, event).result();
      assertLessOrEqual(began.indexOf(event) - before, 2 * concurrency);
    } else if (event === "pause" || event === "timed pause") {
      await entities.pauseQueue(Jobs, event === "pause" ? {} : { until: clock.now() + 20_000 });
      const before = began.length;
      await delay(clock, 10_000);
      const { running, waiting } = await entities.queue(Jobs);
      assertLessOrEqual(began.length - before, concurrency);
      assertEquals([running, waiting], [0, keys.length - began.length]);
      await entities.resumeQueue(Jobs);
    } else if (event === "cancel") await at(entities, cancelled = `${began.length + 4 * concurrency}`).cancel();
    else if (event === "slow") {
      isSlow = true;
      await delay(clock, 2_500);
      isSlow = false;
    }
    await awaitEnds(entities, keys);
    const order = began.filter((key) => key !== event);
    const wanted = keys.filter((key) => key !== cancelled);
    // Jobs that have their slots at the same time may begin in any order.
    assert(wanted.every((key, at) => Math.abs(order.indexOf(key) - at) < concurrency), order.join(" "));
    assertLessOrEqual(Math.max(...waitedFor), 2 * concurrency);
    await delay(clock, 100);
    assertEquals([most, order.length, (await entities.queue(Jobs)).groups], [concurrency, wanted.length, []]);
  });
}

for (const event of EVENTS) {
  test(`quick jobs keep their concurrency limit and order (${event})`, async () => {
    for (let seed = 0; seed < (isLong ? 18 : 1); seed++) {
      await playEvent(event, [3, 1, 2][seed % 3]!, new SeededRandom(seed));
    }
  });
}

const options = { queue: { concurrency: 2 } };

test("a pre-admitted job shows as waiting, and cancel() or pause() stops it before its code runs", async () => {
  using _open = forceWindow();
  const [world, ran, worked] = [{ ...newWorld(), options }, new Set<string>(), [] as string[]];
  const code: Code = (
    _,
    { key, step },
  ) => (ran.add(key), step("work", () => (worked.push(key), delay(world.clock, 300))));
  await live(code, async (_, clock, entities) => {
    for (const key of "abcde") await at(entities, key).start(0);
    await clock.advance(100);
    const { running, waiting, oldestMs, runningKeys, groups } = await entities.queue(Jobs);
    assertEquals([running, waiting, oldestMs, runningKeys], [2, 3, 100, ["a", "b"]]);
    assertEquals(groups, [{ name: "", running: 2, idle: 0, waiting: 3 }]);
    assertEquals((await at(entities, "c").status()).waits, "queue");
    await Promise.all([at(entities, "c").cancel(), at(entities, "d").pause()]);
    await clock.settle();
    assertEquals((await at(entities, "c").status()).kind, "undone");
    await clock.advance(5_000);
    assertEquals([worked, ran.has("c")], [["a", "b", "e"], false]);
  }, world);
});

test("after a crash, a pre-admitted job is not undone, loses no attempt, and is not reported as repeated", async () => {
  using _open = forceWindow();
  using log = recordLog();
  const [world, effects] = [{ ...newWorld(), options }, [] as string[]];
  const codeOf = (publish: () => Promise<void>): Code => (_, { key, step }) =>
    step("publish", async ({ attempt, saved, save }) => {
      if (saved) throw new Error("The attempt was interrupted");
      await save(true);
      effects.push(`${key} ${attempt}`);
      await publish();
    }, { tries: 1, undo: () => void effects.push(`undo ${key}`) });
  await liveAndDie(codeOf(hang), async (_, clock, entities) => {
    for (const key of "abcde") await at(entities, key).start(0);
    await clock.advance(100);
  }, world);
  await live(codeOf(() => delay(world.clock, 100)), async (_, clock, entities) => {
    await at(entities, "e").cancel();
    await clock.advance(5_000);
    const kinds = await Promise.all([..."abcde"].map(async (key) => (await at(entities, key).status()).kind));
    assertEquals(kinds, ["undone", "undone", "done", "done", "undone"]);
  }, world);
  assertEquals(effects.sort(), ["a 1", "b 1", "c 1", "d 1", "undo a", "undo b"]);
  assertEquals(log.records.filter(({ message }) => /\/job\/[cde]/.test(message)), []);
});

test("after a crash, a pre-admitted job that was granted a slot requests it again or releases it", async () => {
  using _open = forceWindow();
  const [world, worked] = [{ ...newWorld(), options }, [] as string[]];
  const hangs: Code = (_, { key, step }) => step("work", () => "ab".includes(key) ? undefined : hang());
  await liveAndDie(hangs, async (_, clock, entities) => {
    await entities.pauseQueue(Jobs);
    for (const key of "abcd") await at(entities, key).start(0);
    await entities.resumeQueue(Jobs);
    await clock.advance(100);
    await Promise.all([at(entities, "d").pause(), entities.pauseQueue(Jobs)]);
    await clock.advance(0);
  }, world);
  await live((_, { key, step }) => step("work", () => void worked.push(key)), async (_, clock, entities) => {
    await clock.advance(100);
    const { running, idle, waiting } = await entities.queue(Jobs);
    assertEquals([worked, running, idle, waiting], [[], 0, 1, 1]);
    await entities.resumeQueue(Jobs);
    await at(entities, "c").result();
  }, world);
});

test("a job on a node without pre-admission support is not overtaken by later pre-admitted jobs", async () => {
  using stack = new DisposableStack();
  stack.use(forceWindow());
  const { deliver } = ShardDispatchers.prototype;
  stack.defer(() => void (ShardDispatchers.prototype.deliver = deliver));
  ShardDispatchers.prototype.deliver = function (target, message, send) {
    return deliver.call(this, target, message, (changed) => send(target === "job/2" ? message : changed));
  };
  await play(async ({ entities, clock }) => {
    const [keys, began] = [keysUpTo(8), [] as string[]];
    entities.host(Jobs, (_, { key, step }) => step("work", () => delay(clock, 50 * began.push(key))), options);
    await fill(entities, keys);
    await entities.resumeQueue(Jobs);
    await awaitEnds(entities, keys);
    assertEquals(began, keys);
  });
});

test("a queue with pre-admitted jobs keeps its limit and leaks no slot after a kill at any commit", async () => {
  using _open = forceWindow();
  const [keys, ran] = [keysUpTo(8), new Set<string>()];
  await killEverywhere({
    before: () => ran.clear(),
    async run(entities) {
      let working = 0;
      entities.host(Jobs, async (_, { key, step, sleep }) => {
        await step("work", async () => {
          ran.add(++working > 2 ? "too many" : key);
          await new Promise<void>((done) => entities.system.clock.schedule(10, done));
          working--;
        });
        if (key === "5") await sleep(50);
      }, options);
      await Promise.all(keys.map((key) => at(entities, key).start(0)));
      await awaitEnds(entities, keys);
    },
    after: () => assertEquals(ran, new Set(keys)),
  }, sample(10));
});

test("a pre-admitted job notifies its queue of a sleep in the commit that stores the sleep", async () => {
  using _open = forceWindow();
  const reports = new Map<string, boolean>();
  const { clock, store: inner } = newWorld();
  const store = interceptedStore(inner, {
    commit(commit, { actors, tells }) {
      for (const [entityId, { events }] of actors) {
        if (!events.some(({ text }) => text.includes('"sleep"'))) continue;
        reports.set(entityId, [...tells].some(({ text }) => text.includes("changeWork")));
      }
      return commit();
    },
  });
  const code: Code = (_, { key, step, sleep }) =>
    step("work", () => delay(clock, 100)).then(() => key === "c" ? sleep(9) : undefined);
  await live(code, async (_, clock, entities) => {
    for (const key of "abc") await at(entities, key).start(0);
    await clock.advance(1_000);
  }, { clock, store, options });
  assertEquals(reports, new Map([["job/c", true]]));
});

test("a queue's concurrency limit holds while one node joins, one dies and one closes", async () => {
  using _quiet = recordLog();
  for (let seed = 0; seed < (isLong ? 20 : 2); seed++) {
    await using nodes = new Nodes(new MemoryStore({ forgets: false, shards: 7 }));
    const { clock } = nodes;
    const [keys, ran, working, random] = [keysUpTo(150), new Set<string>(), new Set<object>(), new SeededRandom(seed)];
    const dead = new Set<string>();
    let most = 0;
    const start = (id: string) =>
      nodes.start(id, (entities) =>
        entities.host(Jobs, (_, { key, step }) =>
          step("work", async ({ signal }) => {
            const attempt = { id, signal };
            const others = [...working.add(attempt)] as typeof attempt[];
            most = Math.max(most, others.filter(({ id, signal }) => !dead.has(id) && !signal.aborted).length);
            await delay(clock, 20 + 10 * random.next());
            working.delete(attempt);
            ran.add(key);
          }), { queue: { concurrency: 3 } }));
    const ids = seed % 2 === 0 ? ["a", "b", "c"] : ["b", "a", "c"];
    const [_first, second] = [await start(ids[0]!), await start(ids[1]!)];
    await clock.advance(5_000);
    await nodes.run(fill(second, keys).then(() => second.resumeQueue(Jobs)));
    const runUntil = async (count: number) => {
      for (const end = clock.now() + 120_000; ran.size < count; await clock.advance(50)) assertLess(clock.now(), end);
      await clock.advance(30 * random.next());
    };
    await runUntil(30);
    const third = await start("c");
    await runUntil(70);
    dead.add(ids[0]!);
    nodes.stop(ids[0]!);
    nodes.network.kill(ids[0]!);
    await runUntil(110);
    await nodes.run(second.close({ timeout: 1_000 }));
    await runUntil(keys.length);
    await clock.advance(1_000);
    assertEquals([most, (await nodes.run(third.queue(Jobs))).groups], [3, []], `seed ${seed}`);
  }
});
