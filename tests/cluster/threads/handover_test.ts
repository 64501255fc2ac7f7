// In-memory actors with `handover`, on real threads.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask, SupervisorStrategy } from "../../../mod.ts";
import { Threads } from "../../../cluster/threads/mod.ts";
import { Entities } from "../../../src/durable/mod.ts";
import "../../support/dirty_buffers.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { HANG_MS, until } from "../../support/patience.ts";
import { needs } from "../../support/permissions.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { hostTallies, Tallies, type TallyReply, TallyThreads } from "./tallies.ts";

needs("read");

const KEYS = Array.from({ length: 100 }, (_, index) => `key-${index}`);
const BACKOFF_MS = 100;

Deno.test("handover carries states between threads", async (t) => {
  using log = recordLog();
  const clock = new ManualClock();
  const strategy = SupervisorStrategy.restart(1, Infinity, { backoff: BACKOFF_MS });
  await using system = new ActorSystem();
  await using threads = await Threads.start(TallyThreads, { count: 2, strategy, clock });
  await using entities = await Entities.open(system, { node: threads.node });
  const latest = new Map<string, TallyReply>();

  /** Adds one to each tally and checks its count, until the tallies are spread over `threadCount` threads. */
  async function addUntilSpreadOver(threadCount: number): Promise<void> {
    await until(async () => {
      await Promise.all(KEYS.map(async (key) => {
        const reply = await ask(entities.at(Tallies, key)).add({}, { timeout: HANG_MS });
        assertEquals(reply.count, (latest.get(key)?.count ?? 0) + 1, `The count of ${key} on ${reply.thread}`);
        latest.set(key, reply);
      }));
      return new Set(latest.values().map(({ thread }) => thread)).size === threadCount;
    });
  }

  await t.step("a terminated thread loses only its own states", async () => {
    await addUntilSpreadOver(2);
    const events = threads.events;
    threads.terminate("thread-1");
    for await (const { kind } of events) if (kind === "failed") break;
    for (const [key, { thread }] of latest) if (thread === "thread-1") latest.delete(key);
    await addUntilSpreadOver(1);
  });

  await t.step("a restarted thread receives the states of its keys", async () => {
    await clock.advance(BACKOFF_MS);
    await addUntilSpreadOver(2);
  });

  await t.step("the main thread receives states when it starts to host the kind", async () => {
    hostTallies(entities, "main");
    await addUntilSpreadOver(3);
  });

  await t.step("no state is logged as lost, even when all threads shut down", async () => {
    await entities.close();
    await threads.shutdown();
    assertEquals(log.records.filter(({ code }) => code === "state-lost"), []);
  });
});
