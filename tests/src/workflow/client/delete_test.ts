import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { CinemaError, Rejection } from "../../../../mod.ts";
import { MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";
import { at, type Code, hang, Jobs, live, newWorld } from "../jobs.ts";

const DAY = 86_400_000;

test("a deleted key starts afresh: with new idempotency keys, and none of the old replies", async () => {
  const keys = new Set<string>();
  await live(async (input, { step, receive, reply }) => {
    await step("a", ({ idempotencyKey }) => void keys.add(idempotencyKey));
    reply(await receive("add"), input as number);
  }, async (job, _, entities) => {
    assertEquals(await job.delete(), false);
    for (const n of [1, 2, 3]) {
      assertEquals(await job.start(n), true);
      await assertRejects(() => job.delete(), Rejection, "has not ended");
      assertEquals(await job.ask({ type: "add", n }), n);
      await job.result();
      assertEquals(await job.delete(), true);
      await assertRejects(() => job.result(), CinemaError, "was deleted");
    }
    assertEquals([keys.size, (await job.status()).kind, await Array.fromAsync(entities.keys(Jobs))], [3, "none", []]);
  });
});

test("delete() returns true if a read fails, but the deletion is stored", async () => {
  const store = new FaultyStore(new MemoryStore({ forgets: false }));
  await live((_, { step }) => step("a", () => 1), async (job, clock) => {
    await job.start(1);
    await clock.advance(DAY);
    let loads = 0;
    store.failsRead = (method) => method === "load" && ++loads === 1;
    const answer = await job.delete().catch((error) => error.outcome);
    assertEquals([answer, (await job.status()).kind, loads > 1], [true, "none", true]);
  }, { store });
});

test("the keep option deletes a finished workflow after its retention time, which a deployment can change", async () => {
  const world = newWorld();
  const code: Code = (_, { step }) => step("a", () => 1);
  const after = (days: number, keep: number | undefined, key?: string) =>
    live(code, async (_, clock, entities) => {
      if (key !== undefined) await at(entities, key).start(1);
      await clock.advance(days * DAY + 1);
      const keys = await Array.fromAsync(entities.keys(Jobs));
      return await Promise.all(keys.map(async (key) => `${key}: ${(await at(entities, key).history())!.total}`));
    }, { ...world, options: { keep } });
  assertEquals(await after(30, undefined, "old"), ["old: 0"]);
  assertEquals(await after(1, undefined, "recent"), ["old: 0", "recent: 1"]);
  assertEquals(await after(1, 2 * DAY, "short"), ["old: 0", "recent: 1", "short: 1"]);
  assertEquals(await after(80, 90 * DAY), ["old: 0", "recent: 1", "short: 1"]);
  assertEquals(await after(10, 90 * DAY), ["old: 0"]);
  await live(code, async (_, __, entities) => {
    assertEquals((await at(entities, "old").history())!.isForgotten, true);
    await assertRejects(() => at(entities, "old").fork("b", { from: "a" }), Rejection, "history was removed");
    assertThrows(() => entities.host(workflow<void>("other"), hang, { keep: 0 }), RangeError, "keep");
    const keep = "30d" as never;
    assertThrows(() => entities.host(workflow<void>("other"), hang, { keep }), RangeError, "not a string");
  }, world);
});

test("a deleted and restarted workflow that calls its old child fails with advice to delete the child", async () => {
  await live(async (input, { call }) => input === "child" || await call(Jobs, "a1", "child"), async (job, clock) => {
    await job.start(1);
    await job.result();
    await job.delete();
    await clock.advance(1);
    await job.start(1);
    await assertRejects(() => job.result(), Rejection, "delete() its children too");
  });
});
