// Steps with their own back-off.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { AuditedStore, killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Jobs, live, liveAndDie, newWorld, outcomeOf } from "../jobs.ts";
import { HOUR, sample } from "../stories.ts";

const fail = (): never => {
  throw new Error("429");
};

test("a long backoff keeps its attempt count and idempotency key across restarts, which do not count as crashes", async () => {
  const world = newWorld();
  const tries: string[] = [];
  const keys = new Set<string>();
  let runs = 0;
  const code: Code = (_, { step }) => {
    runs++;
    return step("call", ({ attempt, idempotencyKey }) => {
      keys.add(idempotencyKey);
      tries.push(`${attempt} at ${Math.round(world.clock.now() / HOUR)}`);
      return attempt < 4 ? fail() : "ok";
    }, { backoff: (attempt, error) => (error as Error).message === "429" ? 2 ** attempt * HOUR : undefined });
  };
  await live(code, (job, clock) => job.start(1).then(() => clock.settle()), world);
  runs = 0;
  for (let n = 0; n < 8; n++) await liveAndDie(code, (_, clock) => clock.advance(60_000), world);
  assertEquals(runs, 0);
  await live(code, async (job, clock) => {
    assertEquals((await job.status()).retryAt, 2 * HOUR);
    await clock.advance(15 * HOUR);
    assertEquals(await job.result({ timeout: 0 }), "ok");
  }, world);
  assertEquals([tries, keys.size], [["1 at 0", "2 at 2", "3 at 6", "4 at 14"], 1]);
});

test("a long backoff keeps its due time, attempt count and idempotency key after a kill at any commit", async () => {
  let [tries, keys, endedAt] = [new Set<number>(), new Set<string>(), 0];
  await killEverywhere({
    before: () => [tries, keys] = [new Set(), new Set()],
    run: async (entities) => {
      entities.host(Jobs, (_, { step }) =>
        step("call", ({ attempt, idempotencyKey }) => {
          tries.add(attempt);
          keys.add(idempotencyKey);
          return attempt === 3 || fail();
        }, { backoff: (attempt) => 2 ** attempt * HOUR }));
      await at(entities).start(1);
      await at(entities).result();
      endedAt = (await at(entities).history())!.endedAt!;
    },
    after: () => assertEquals([[...tries], keys.size, endedAt], [[1, 2, 3], 1, 6 * HOUR]),
  }, sample());
});

test("a workflow keeps no code in memory during a long back-off, so it is replayed afterwards", async () => {
  let runs = 0;
  const code: Code = (
    _,
    { step },
  ) => (runs++, step("call", ({ attempt }) => attempt > 1 || fail(), { backoff: () => HOUR }));
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(HOUR);
    assertEquals([await job.result({ timeout: 0 }), runs], [true, 2]);
  }, { store: new MemoryStore({ forgets: false }) });
});

test("during a long back-off other branches go on, and retry() and skip() end it", async () => {
  for (const forgets of [true, false]) {
    const seen: string[] = [];
    const code: Code = (_, { step, sleep, receive }) =>
      Promise.all([
        ...["a", "b", "c"].map((name) => step(name, () => (seen.push(name), fail()), { backoff: () => 24 * HOUR })),
        sleep(HOUR).then(() => receive("note")).then(() => step("d", () => seen.push("d") * 0)),
      ]);
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(2 * HOUR);
      await job.send({ type: "note", text: "" });
      await clock.advance(HOUR);
      await job.retry();
      for (const name of ["c", "a", "b"]) {
        await clock.advance(HOUR);
        assertEquals(await job.skip(name, name), true);
      }
      assertEquals([await job.result(), seen.join("")], [["a", "b", "c", 0], "abcdabc"]);
    }, { store: new AuditedStore({ forgets }), options: { maxSteps: 1 } });
  }
});

test("a negative back-off gets the default pause", async () => {
  let tries = 0;
  const code: Code = (_, { step }) => step("call", () => (tries++, fail()), { backoff: () => -1, tries: 50 });
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(100);
    assertEquals(tries, 1);
  });
});

test("a backoff function that throws or returns a non-finite number holds the workflow", async () => {
  const outcome = (backoff: () => number) => outcomeOf((_, { step }) => step("call", fail, { backoff }));
  assertStringIncludes(await outcome(() => NaN), 'held: the backoff of "call" has returned NaN');
  assertStringIncludes(await outcome(() => Infinity), "has returned Infinity");
  assertStringIncludes(await outcome(fail), 'held: the backoff of "call" has failed: 429');
});
