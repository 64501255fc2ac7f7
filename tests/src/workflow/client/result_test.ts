import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { AskTimeoutError } from "../../../../mod.ts";
import { MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, hang, live, type Note } from "../jobs.ts";

const note = (text: string): Note => ({ type: "note", text });
const newWorld = () => ({ store: new FaultyStore(new MemoryStore({ forgets: false })), clock: new ManualClock() });

test("result() that waits before the start survives a retry()", async () => {
  await live((_, { step }) => step("a", () => "done"), async (job, clock) => {
    const result = job.result({ timeout: 1_000 }).catch(String);
    await clock.advance(1);
    await job.retry();
    await clock.advance(1);
    await job.start(1);
    await clock.advance(1_000);
    assertEquals(await result, "done");
  });
});

test("result() does not wait for a step that has lost a race", async () => {
  await live((_, { step }) => Promise.race([step("slow", hang), step("fast", () => "fast")]), async (job, clock) => {
    const result = job.result({ timeout: 1_000 }).catch(String);
    await job.start(1);
    await clock.advance(1_000);
    assertEquals(await result, "fast");
  });
});

test("result() with an aborted signal leaves no timer behind", async () => {
  await live(hang, async (job, clock) => {
    await assertRejects(() => job.result({ timeout: 10, signal: AbortSignal.abort() }));
    await clock.advance(100);
  });
});

test("result() keeps waiting when the store refuses another request", async () => {
  const world = newWorld();
  await live(async (_, { receive }) => (await receive("note")).text, async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    world.store.fault = () => "full";
    const refused = assertRejects(() => job.send(note("refused")));
    const result = job.result().catch(String);
    await refused;
    world.store.fault = () => undefined;
    await job.send(note("stored"));
    await clock.advance(5_000);
    assertEquals(await result, "stored");
  }, world);
});

test("a result() that times out says so if no node hosts the workflow", async () => {
  const Orders = workflow<void, void>("order");
  await using nodes = new Nodes();
  const order = (await nodes.start("sender", () => {})).at(Orders, "1");
  const timeOut = () => nodes.run(assertRejects(() => order.result({ timeout: 500 }), AskTimeoutError));
  assertMatch((await timeOut()).message, /see its status\(\)\. It may also have ended, .* No node hosts "order"$/);
  await nodes.start("a", (entities) => entities.host(Orders, () => Promise.resolve()));
  await nodes.clock.advance(1_000);
  assertMatch((await timeOut()).message, /see its status\(\)$/);
});

test("pending result() calls reject when the entities close", async () => {
  const results = await live(async (_, { sleep }) => await sleep(1_000), async (job, clock, entities) => {
    const results = [job.result(), at(entities, "never begun").result()].map((result) =>
      result.catch((error) => error.message)
    );
    await job.start(1);
    await clock.advance(10);
    return results;
  });
  assertEquals(await Promise.all(results), [
    "Cannot send to /job/a: the entities are closed",
    "Cannot send to /job/never begun: the entities are closed",
  ]);
});
