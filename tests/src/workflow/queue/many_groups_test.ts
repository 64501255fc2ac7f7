// Queues with more groups than a dispatcher keeps in memory.

import { assertEquals, assertLess } from "@std/assert";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { QUEUE_GROUPS_KEPT } from "../../../../src/workflow/queue/limits.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { heavyTest } from "../../../support/long.ts";
import { at, type Code, Jobs, live, newWorld } from "../jobs.ts";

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
