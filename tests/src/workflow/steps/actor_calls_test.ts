import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ManualClock } from "../../../../src/testing/spi.ts";
import type { UnobservedFailure } from "../../../../mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { type Code, Counters, hang, live, liveAndDie, newWorld } from "../jobs.ts";
import { engineOf } from "../../durable/engines.ts";

/** What a promise rejects with, the test looks at later. */
function isSeenBelow(): void {}

const fail = (): never => {
  throw new Error("fetch failed", { cause: new Error("401") });
};

test("a step's call to a durable actor takes effect once, even after a month of downtime", async () => {
  const world = { store: new AuditedStore(), clock: new ManualClock() };
  let isOff = true;
  let key = "";
  const code: Code = async (_, { step }) =>
    await step("take", async ({ at, idempotencyKey }) => {
      key = idempotencyKey;
      const total = await at(Counters, "shelf").send({ type: "add", n: 1 });
      return isOff ? await hang() : total;
    });
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(1_000);
  }, world);
  assert(await engineOf(world.store).answered("counter/shelf", `add ${key} 1`) !== undefined);
  await world.clock.advance(30 * 86_400_000);
  isOff = false;
  await live(code, async (job, clock, entities) => {
    // Housekeeping comes with commits.
    await entities.at(Counters, "other").send({ type: "add", n: 1 });
    await clock.advance(1_000);
    assertEquals(await job.result(), 1);
    assertEquals(await entities.at(Counters, "shelf").send({ type: "add", n: 0 }), 1);
  }, world);
  // What was kept for the step has gone with its result.
  assertEquals(await engineOf(world.store).answered("counter/shelf", `add ${key} 1`), undefined);
});

test("code that outlives its step cannot send messages through the step's at()", async () => {
  let late: Promise<unknown> | undefined;
  await live(async (_, { step }) =>
    await step("take", ({ at }) => {
      late = Promise.resolve().then(hangShortly).then(() => at(Counters, "shelf").send({ type: "add", n: 1 }));
      late.catch(isSeenBelow);
      return "done";
    }), async (job, clock, entities) => {
    await job.start(1);
    assertEquals(await job.result(), "done");
    await clock.advance(1_000);
    await assertRejects(() => late!, TypeError, 'this try of "take" is over');
    assertEquals(await entities.at(Counters, "shelf").send({ type: "add", n: 0 }), 0);
  });
  async function hangShortly(): Promise<void> {
    for (let i = 0; i < 100; i++) await new Promise((resolve) => setTimeout(resolve, 0));
  }
});

test("a retried step that sends a different message is held, even if it catches the rejection", async () => {
  let n = 0;
  await live((_, { step }) =>
    step("book", async ({ at }) => {
      await at(Counters, "a").send({ type: "add", n: ++n }).catch(String);
      if (n === 1) fail();
    }), async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(60_000);
    const { kind, error } = await job.status();
    assertEquals([kind, await entities.at(Counters, "a").send({ type: "read" })], ["held", 1]);
    for (const part of ['"book"', "/counter/a", '"add"', "skip()"]) assertStringIncludes(error!, part);
  });
});

test("a step that polls an actor reads anew, also after a crash", async () => {
  const code: Code = (_, { step }) =>
    step("poll", async ({ at }) => await at(Counters, "a").send({ type: "read" }) || fail());
  const world = newWorld();
  await liveAndDie(code, (job, clock) => job.start(1).then(() => clock.advance(5_000)), world);
  await live(code, async (job, clock, entities) => {
    await clock.advance(5_000);
    await entities.at(Counters, "a").send({ type: "add", n: 7 });
    await clock.advance(60_000);
    assertEquals(await job.result({ timeout: 0 }), 7);
  }, world);
});

test("retries of a step reuse the result of a read once an earlier attempt may have changed an actor", async () => {
  const endings = [hang, fail, fail, () => {}];
  let tries = 0;
  const code: Code = (_, { step }) =>
    step("top up", async ({ at }) => {
      const before = await at(Counters, "a").send({ type: "read" });
      if (++tries === 2) fail();
      await at(Counters, "a").send({ type: "add", n: 10 - before });
      await endings[tries - 1]!();
      return before;
    });
  const world = newWorld();
  await liveAndDie(code, (job, clock) => job.start(1).then(() => clock.settle()), world);
  await live(code, async (job, clock) => {
    await clock.advance(60_000);
    assertEquals([await job.result({ timeout: 0 }), tries], [0, 4]);
  }, world);
});

test("a retried step is reported if it sends to a different actor, but not if it adds or reorders messages", async () => {
  for (const [second, reports] of [["b", 1], ["ba", 0]] as const) {
    const [tries, failures] = [["a", second], [] as UnobservedFailure[]];
    await live((_, { step }) =>
      step("debit", async ({ at }) => {
        for (const key of tries.shift()!) await at(Counters, key).send({ type: "add", n: 1 });
        if (tries.length > 0) fail();
      }), async (job, clock) => {
      await job.start(1);
      await clock.advance(60_000);
      assertEquals([(await job.status()).kind, failures.length], ["done", reports]);
    }, { failures });
    for (const { error } of failures) {
      assertStringIncludes(`${error}`, "to /counter/b, but an earlier attempt sent it to /counter/a");
    }
  }
});
