// Queues with more groups than a dispatcher keeps in memory.

import { assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { type Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { CENSUS_PAGE, QUEUE_AUDIT, QUEUE_GROUPS_KEPT, QUEUE_PAGE } from "../../../../src/workflow/queue/limits.ts";
import { durableStoresOf } from "../../../../src/entities/inspection/inspection.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { heavyTest } from "../../../support/long.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, type Code, delay, Jobs, live, newWorld } from "../jobs.ts";
import { keysUpTo } from "./distant.ts";

const GROUPS = Array.from({ length: 2 * QUEUE_GROUPS_KEPT + 100 }, (_, n) => `${n}`);

heavyTest("each of very many groups gets its turn, and blocked groups then cost no reads", async () => {
  const began: unknown[] = [];
  let reads = 0;
  const store = interceptedStore(new MemoryStore({ forgets: false }), {
    call: (call, method) => (reads += Number(method.startsWith("job")), call()),
  }) as MemoryStore;
  const code: Code = async (group, { step, receive }) => {
    await step("work", () => void began.push(group));
    if (group !== "open") await receive("note");
  };
  await live(code, async (_, clock, entities) => {
    await entities.pauseQueue(Jobs);
    for (const round of "ab") await Promise.all(GROUPS.map((group) => at(entities, round + group).start(group)));
    await entities.resumeQueue(Jobs);
    await clock.advance(1_000);
    assertEquals([began.length, new Set(began).size], [GROUPS.length, GROUPS.length]);
    const { groups, otherGroups, waiting } = await entities.queue(Jobs);
    assertEquals([groups.length + otherGroups!, waiting], [GROUPS.length, GROUPS.length]);
    reads = 0;
    await at(entities, "free").start("open");
    await at(entities, "a7").cancel();
    await clock.advance(1_000);
    assertEquals(began.slice(GROUPS.length).sort(), ["7", "open"]);
    assertLess(reads, 20);
  }, { ...newWorld(), store, options: { queue: { concurrency: 50, group: String, groupLimit: 1 } } });
});

heavyTest("among very many groups, urgent jobs go first, and each group gets a turn in each round", async () => {
  const began: string[] = [];
  const code: Code = (_, { key, step }) => step("work", () => void began.push(key));
  const queue = { concurrency: 1, group: String, priority: (group: unknown) => group === "urgent" ? -1 : 0 };
  await live(code, async (_, clock, entities) => {
    await entities.pauseQueue(Jobs);
    for (const round of "ab") await Promise.all(GROUPS.map((group) => at(entities, round + group).start(group)));
    await at(entities, "urgent").start("urgent");
    await entities.resumeQueue(Jobs);
    await clock.advance(1_000);
    assertEquals([began[0], began.length], ["urgent", 2 * GROUPS.length + 1]);
    assertEquals(began.findIndex((key) => key.startsWith("b")), GROUPS.length + 1);
  }, { ...newWorld(), store: new MemoryStore({ forgets: false }), options: { queue } });
});

heavyTest("an idle queue of very many groups is audited slowly, and quickly after a report has failed", async () => {
  using _quiet = recordLog();
  let pages = 0;
  const store = interceptedStore(new MemoryStore({ shards: 2, forgets: false }), {
    call: (call, method) => (pages += Number(method === "jobHeads"), call()),
  });
  await using nodes = new Nodes(store);
  const began = new Set<unknown>();
  const code: Code = async (group, { step, receive }) => {
    await step("work", () => void began.add(group));
    await receive("note");
  };
  const host = (entities: Entities) => entities.host(Jobs, code, { queue: { group: String, groupLimit: 1 } });
  const entities = await nodes.start("a", host);
  await nodes.start("b", host);
  await nodes.clock.advance(10_000);
  const names = GROUPS.slice(0, 5 * QUEUE_PAGE);
  for (const round of "ab") await nodes.run(Promise.all(names.map((name) => at(entities, round + name).start(name))));
  await nodes.clock.advance(30_000);
  pages = 0;
  await nodes.clock.advance(10 * QUEUE_AUDIT.everyMs);
  // Each audit reads at most a page each of the new, the waiting and the ready jobs.
  assertLessOrEqual(pages, 3 * 10);
  for (const round of "xy") {
    const groups = keysUpTo(6).map((n) => `${n}${round}`);
    let failures = 0;
    nodes.network.intercept = (request) => {
      if (request.type !== "operate" || request.operation.name !== "queue.report") return undefined;
      throw new Error(`Report ${++failures} is lost`);
    };
    for (const group of groups) await nodes.run(at(entities, group).start(group));
    await nodes.clock.advance(100);
    nodes.network.intercept = undefined;
    await nodes.clock.advance(2 * QUEUE_AUDIT.everyMs);
    assertEquals([failures > 0, groups.filter((group) => !began.has(group))], [true, []]);
  }
});

heavyTest("a large queue is counted in pages, and callers share that work", async () => {
  const [{ clock }, count] = [newWorld(), CENSUS_PAGE + 10];
  let pages = 0;
  const store = interceptedStore(new MemoryStore({ forgets: false }), {
    call: (call, method) => method === "countJobs" ? (pages++, delay(clock, 10).then(call)) : call(),
  });
  await live(() => Promise.resolve(), async (_job, _clock, entities) => {
    await entities.pauseQueue(Jobs);
    await Promise.all(keysUpTo(count).map((key) => at(entities, key).start(0)));
    const statuses = Promise.all(keysUpTo(5).map(() => entities.queue(Jobs)));
    await clock.advance(1_000);
    assertEquals([new Set((await statuses).map(({ waiting }) => waiting)), pages], [new Set([count]), 2]);
  }, { clock, store, options: { queue: { limit: 1 } } });
});

heavyTest(
  "the readers of a large queue get its latest counts while the next take long, and its oldest job ages",
  async () => {
    const [{ clock }, count] = [newWorld(), CENSUS_PAGE + 10];
    const store = interceptedStore(new MemoryStore({ forgets: false }), {
      call: (call, method) => method === "countJobs" ? delay(clock, 1_500).then(call) : call(),
    });
    await live(() => Promise.resolve(), async (_job, _clock, entities) => {
      const scrape = async () => {
        const queues = durableStoresOf(entities.system).views[0]!.queues();
        await clock.advance(60_000);
        return (await queues).map(({ waiting, oldestMs }) => ({ waiting, minutes: Math.floor(oldestMs / 60_000) }));
      };
      await entities.pauseQueue(Jobs);
      await Promise.all(keysUpTo(count).map((key) => at(entities, key).start(0)));
      assertEquals(await scrape(), [{ waiting: CENSUS_PAGE, minutes: 0 }]);
      await at(entities, "further").start(0);
      assertEquals(await scrape(), [{ waiting: count, minutes: 1 }]);
      assertEquals(await scrape(), [{ waiting: count + 1, minutes: 2 }]);
    }, { clock, store, options: { queue: { limit: 1 } } });
  },
);

const TENANTS = QUEUE_GROUPS_KEPT / 2 + 10;
const DEADLINES: Record<string, (n: number) => number> = {
  "in turns": (n) => n % TENANTS,
  "one after the other": (n) => Math.floor(n / 3),
};

for (const [how, tenantOf] of Object.entries(DEADLINES)) {
  heavyTest(`the lines of many groups whose deadlines come ${how} are read in batches`, async () => {
    const began: number[] = [];
    let reads = 0;
    const store = interceptedStore(new MemoryStore({ forgets: false }), {
      call: (call, method) => (reads += Number(method === "jobsOfGroups"), call()),
    });
    const queue = { concurrency: 50, group: (n: unknown) => tenantOf(Number(n)), priority: Number };
    await live((n, { step }) => step("work", () => void began.push(Number(n))), async (_, clock, entities) => {
      await entities.pauseQueue(Jobs);
      await Promise.all(keysUpTo(3 * TENANTS).map((key) => at(entities, key).start(key)));
      reads = 0;
      await entities.resumeQueue(Jobs);
      await clock.advance(1_000);
      assertEquals(began.length, 3 * TENANTS);
      assertLess(reads, began.length / 30);
    }, { ...newWorld(), store, options: { queue } });
  });
}
