import { assertEquals, assertRejects } from "@std/assert";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { Rejection } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { AuditedStore, killEverywhere } from "../../../support/audited.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";
import { at, type Code, Jobs, live, type Note } from "../jobs.ts";

const note = (text: string): Note => ({ type: "note", text });
const newWorld = () => ({ store: new FaultyStore(new MemoryStore({ forgets: false })), clock: new ManualClock() });

/** What a promise rejects with, the test looks at later. */
function isSeenBelow(): void {}

test("messages that arrive together all reach a suspended workflow", async () => {
  await live((_, { receive }) => Promise.all([receive("note"), receive("note")]), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    await Promise.all([job.send(note("a")), job.send(note("b"))]);
    await clock.advance(1_000);
    assertEquals((await job.status()).kind, "done");
  }, newWorld());
});

test("a message that was not stored is not mistaken for the next one", async () => {
  const world = newWorld();
  await live(async (_, { receive }) => (await receive("note")).text, async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    world.store.fault = () => "full";
    await assertRejects(() => job.send(note("refused")));
    world.store.fault = () => undefined;
    await job.send(note("stored"));
    await clock.advance(5_000);
    assertEquals(await job.result(), "stored");
  }, world);
});

test("a message that arrives just before a kill is received after the restart", async () => {
  let text: unknown;
  await killEverywhere({
    run: async (entities) => {
      entities.host(Jobs, async (_, { receive, sleep }) => {
        // It waits for two things, and one of them comes.
        const [note] = await Promise.race([Promise.all([receive("note")]), sleep(1e12).then(() => [undefined])]);
        return note?.text;
      });
      await at(entities).start(1);
      await at(entities).send({ type: "note", text: "hello" }).catch(isSeenBelow);
      text = await at(entities).result();
    },
    after: () => assertEquals(text, "hello"),
  });
});

test("a message that misses a receive() timeout during downtime is kept for the next receive()", async () => {
  const code: Code = async (_, { receive }) => {
    const first = await receive("note", { timeout: 1_000 });
    return [first?.text ?? "nothing", (await receive("note")).text];
  };
  const world = { store: new AuditedStore(), clock: new ManualClock() };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
  }, world);
  await world.clock.advance(10_000);
  await live(code, async (job) => {
    await job.send({ type: "note", text: "late" });
    assertEquals(await job.result(), ["nothing", "late"]);
  }, world);
});

test("send() rejects once 1,000 unreceived messages wait for a workflow", async () => {
  await live(async (_, { sleep }) => await sleep(1_000), async (job) => {
    await job.start(1);
    const note: Note = { type: "note", text: "" };
    await Promise.all(Array.from({ length: 1_000 }, () => job.send(note)));
    await assertRejects(() => job.send(note), Rejection, "1000 messages wait for the workflow to take them");
  }, { store: new MemoryStore({ forgets: false }) });
});
