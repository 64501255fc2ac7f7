import { assert, assertEquals } from "@std/assert";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";
import { at, type Code, hang, live, newWorld } from "../jobs.ts";

const nothing = () => {};

test("redelivered timers do not wait for their workflows' steps, and so block no other timers", async () => {
  const clock = new ManualClock();
  const store = new FaultyStore(new MemoryStore({ forgets: false }), clock, {
    next: () => 0,
    bytes: (n) => new Uint8Array(n),
  });
  const code: Code = async (ms, { sleep, step }) => {
    await sleep(ms as number);
    if (ms === 1_000) await step("slow", hang);
    else hasWoken = true;
  };
  let hasWoken = false;
  const keys = Array.from({ length: 300 }, (_, n) => `${n}`);
  await live(code, async (job, clock, entities) => {
    // A message makes a journal handle its due timer before the regular delivery does.
    clock.schedule(1_001, () => keys.forEach((key) => at(entities, key).status()));
    job.start(2_000);
    for (const key of keys) at(entities, key).start(1_000);
    await clock.advance(999);
    // Only the scan for due timers is slow.
    store.pauseMs = 100;
    store.fault = () => void (store.pauseMs = 0);
    await clock.advance(10_000);
    assert(hasWoken);
    // Closing stores which steps have not begun, and this store needs the clock for that.
    await Promise.all([entities.close({ timeout: 0 }), clock.advance(1_000)]);
  }, { store, clock });
});

test("the end of a sleep is committed with the next step's start, so a sleep and a step take two turns", async () => {
  const store = new FaultyStore(new MemoryStore({ forgets: false }));
  const code: Code = async (_, { sleep, step }) => {
    await sleep(86_400_000);
    return await step("a", () => "done");
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(1_000);
    let turns = 0;
    store.fault = (batch) => void (turns += batch.turns);
    await clock.advance(86_400_000);
    assertEquals([await job.result(), turns], ["done", 2]);
  }, { store });
});

test("a workflow that fails after waking emits one held event, whatever other timers fire", async () => {
  const clock = new ManualClock();
  const code: Code = async (isBroken, { sleep, step }) => {
    await sleep(1_000);
    if (isBroken) JSON.parse("oops");
    for (let n = 0; n < 10; n++) await sleep(1_000);
    await step("last", () => {});
  };
  await live(code, async (job, clock, entities) => {
    const events = entities.events.getReader();
    await job.start(true);
    await at(entities, "b").start(false);
    await clock.advance(20_000);
    assertEquals([(await job.status()).kind, (await at(entities, "b").status()).kind], ["held", "done"]);
    let held = 0;
    for (let isOver = false; !isOver;) {
      const next = events.read().then(({ value }) => value);
      const event = await Promise.race([next, clock.settle().then(() => undefined)]);
      if (event?.kind === "held") held++;
      isOver = event === undefined;
    }
    events.releaseLock();
    assertEquals(held, 1);
  }, { clock });
});

// -------------------------------------------------------------------------------------------------------------- time

test("sleep(), sleepUntil() and receive() accept a time in the past", async () => {
  await live(async (_, { sleep, sleepUntil, receive, step }) => {
    await Promise.all([sleep(-1), sleepUntil(-1), receive("note", { timeout: -1 })]);
    await sleepUntil(new Date(5_000));
    await step("a", nothing);
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(4_999);
    assertEquals((await job.status()).kind, "running");
    await clock.advance(1);
    assertEquals((await job.status()).kind, "done");
  });
});

test("deadlines that passed during downtime end in their order, and before a later message", async () => {
  const code: Code = async (_, { sleep, receive }) => {
    const order: unknown[] = [];
    await Promise.all([
      receive("note").then(({ text }) => order.push(text)),
      ...[3, 1, 2].map((n) => sleep(n * 1_000).then(() => order.push(n))),
    ]);
    return order;
  };
  const world = newWorld();
  await live(code, (job, clock) => job.start(1).then(() => clock.settle()), world);
  await world.clock.advance(10_000);
  await live(code, async (job) => {
    await job.send({ type: "note", text: "late" });
    assertEquals(await job.result(), [1, 2, 3, "late"]);
  }, world);
});
