// How quickly a slot passes from one job to the next, and that the limits hold all the same.

import { assert, assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { type Entities, MemoryStore, type QueueOptions, type StepContext } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { isLong } from "../../../support/long.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, type Code, delay, hang, Jobs, live, liveAndDie, newWorld } from "../jobs.ts";
import { awaitEnds, fill, keysUpTo, play, TRIP_MS } from "./distant.ts";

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

test("a slot of concurrency passes to the next job in one commit", async () => {
  assertEquals(await idleTrips({ concurrency: 2 }, 20), 1);
});

test("a job begins after the stored end of the one before under a limit, and if jobs run one at a time", async () => {
  assertEquals(await idleTrips({ concurrency: 1 }, 20), 2);
  assertEquals(await idleTrips({ concurrency: 2, limit: 100 }, 20), 2);
});

test("a slot does not wait for the journal of the next job to be loaded", async () => {
  const setting = { store: new MemoryStore({ forgets: false }), clock: new ManualClock() };
  const [keys, begins] = [keysUpTo(60), [] as number[]];
  const work = () => (begins.push(setting.clock.now()), delay(setting.clock, 20));
  const host = (entities: Entities) => entities.host(Jobs, (_, { step }) => step("s", work), { queue: { limit: 1 } });
  await play(({ entities }) => (host(entities), fill(entities, keys)), setting);
  await play(async ({ entities, clock }) => {
    host(entities);
    await entities.resumeQueue(Jobs);
    while (begins.length < keys.length) await delay(clock, 100);
  }, setting);
  assertEquals(begins.at(-1)! - begins.at(-11)!, 10 * (20 + 2 * TRIP_MS));
});

test("a job whose end is lost after it has freed its slot waits for another one", async () => {
  const { clock, store } = newWorld();
  const options = { queue: { concurrency: 2 } };
  const [began, counts] = [[] as string[], { working: 0, most: 0 }];
  const codeOf = (work: (key: string) => Promise<void>): Code => (_, { key, step }) =>
    step("work", async () => {
      began.push(key);
      counts.most = Math.max(counts.most, ++counts.working);
      await work(key);
      counts.working--;
    });
  // The table as a crash leaves it, if the end of "a" and the beginning of "c" were in different commits.
  const losing = interceptedStore(store, {
    commit(commit, { actors }) {
      if (actors.get("job/a")?.job === null) actors.delete("job/a");
      return commit();
    },
  });
  await liveAndDie(codeOf((key) => key === "a" ? Promise.resolve() : hang()), async (_, clock, entities) => {
    await entities.pauseQueue(Jobs);
    for (const key of "abcd") await at(entities, key).start(0);
    await entities.resumeQueue(Jobs);
    await clock.advance(100);
    assertEquals([began.toSorted(), (await entities.queue(Jobs)).running], [["a", "b", "c"], 2]);
  }, { clock, store: losing, options });
  [began.length, counts.working] = [0, 0];
  await live(codeOf(() => delay(clock, 1_000)), async (_, clock) => {
    await clock.advance(60_000);
    assertEquals([began.toSorted(), began.at(-1), counts.most], [["a", "b", "c", "d"], "d", 2]);
  }, { clock, store, options });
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
