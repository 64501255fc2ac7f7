// Calls that store something and then go on. Once the write is stored, none may fail as "not-delivered".

import { assertEquals, assertInstanceOf, assertRejects } from "@std/assert";
import { HandlerAbandonedError, MailboxClosedError, MessageError } from "../../../../mod.ts";
import { MemoryStore, NotStoredError } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";
import { at, type Code, live } from "../jobs.ts";

const newWorld = () => ({ store: new FaultyStore(new MemoryStore({ forgets: false })), clock: new ManualClock() });

/** Sleeps for a second, and then answers each ask with the sum so far. */
const adding: Code = async (_, { sleep, receive, reply }) => {
  await sleep(1_000);
  for (let sum = 0;;) {
    const message = await receive("add");
    reply(message, sum += message.n);
  }
};

/** Lets time pass, and returns the outcome of a call's failure, or else "succeeded". */
async function outcomeOf(call: Promise<unknown>, clock: ManualClock): Promise<string> {
  const outcome = call.then(() => "succeeded", (error) => error instanceof MessageError ? error.outcome : `${error}`);
  await clock.advance(60_000);
  return await outcome;
}

test("ask() fails as unknown if the entities close while it waits, and its message is received later", async () => {
  const world = newWorld();
  await live(adding, async (job, clock, entities) => {
    await job.start(1);
    const asked = assertRejects(() => job.ask({ type: "add", n: 900 }), HandlerAbandonedError, "in its inbox");
    await clock.advance(100);
    await entities.close();
    assertInstanceOf((await asked).cause, MailboxClosedError);
  }, world);
  await live(adding, async (job, clock) => {
    await clock.advance(2_000);
    assertEquals(await job.ask({ type: "add", n: 0 }), 900);
  }, world);
});

test("ask() fails as not-delivered if its message is not stored", async () => {
  const world = newWorld();
  await live(adding, async (job, clock) => {
    await job.start(1);
    await clock.advance(2_000);
    world.store.fault = () => "full";
    await assertRejects(() => job.ask({ type: "add", n: 900 }), NotStoredError);
    world.store.fault = () => undefined;
  }, world);
});

test("ask() gets its reply although the first read of that reply fails", async () => {
  const world = newWorld();
  await live(adding, async (job, clock) => {
    await job.start(1);
    const reply = job.ask({ type: "add", n: 900 }).catch(String);
    await clock.advance(100);
    let reads = 0;
    world.store.failsRead = (method) => method === "answered" && ++reads === 1;
    await clock.advance(5_000);
    assertEquals({ reply: await reply, reads }, { reply: 900, reads: 2 });
  }, world);
});

test("ask() fails with the store's error if its reply stays unreadable", async () => {
  const world = newWorld();
  await live(adding, async (job, clock) => {
    await job.start(1);
    const outcome = job.ask({ type: "add", n: 900 }).catch(String);
    await clock.advance(100);
    world.store.failsRead = (method) => method === "answered";
    await clock.advance(120_000);
    assertEquals(await Promise.race([outcome, "still open"]), "Error: The read has failed");
  }, world);
});

test("fork() fails as not-delivered only if it has stored nothing, whichever commit is refused", async () => {
  const results = new Set<string>();
  for (let refused = 1; refused <= 6; refused++) {
    const world = newWorld();
    await live((_, { step }) => step("a", () => 1), async (job, clock, entities) => {
      await job.start(1);
      await clock.advance(1_000);
      let commits = 0;
      world.store.fault = () => ++commits >= refused ? "full" : undefined;
      const outcome = await outcomeOf(job.fork("b"), clock);
      world.store.fault = () => undefined;
      await clock.advance(60_000);
      const { forks = [] } = (await job.history())!;
      results.add(`${outcome}, ${forks.length} listed, ${(await at(entities, "b").status()).kind}`);
    }, world);
  }
  assertEquals(
    results,
    new Set([
      "not-delivered, 0 listed, none",
      "unknown, 1 listed, none",
      "unknown, 1 listed, done",
      "succeeded, 1 listed, done",
    ]),
  );
});

test("delete() fails as not-delivered only if the workflow is left, whichever read fails", async () => {
  const world = newWorld();
  const code: Code = (_, { step }) => step("a", () => 1);
  for (let failing = 1; failing <= 3; failing++) {
    await live(code, (job) => job.start(1).then(() => job.result()), world);
    await live(code, async (job, clock) => {
      let reads = 0;
      world.store.failsRead = () => ++reads === failing;
      const outcome = await outcomeOf(job.delete(), clock);
      world.store.failsRead = () => false;
      assertEquals((await job.status()).kind, outcome === "not-delivered" ? "done" : "none", `${failing}: ${outcome}`);
    }, world);
  }
});
