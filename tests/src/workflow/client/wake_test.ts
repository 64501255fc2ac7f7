import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import type { UnobservedFailure } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, hang, live, newWorld, repairsOf, statuses } from "../jobs.ts";

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const STRICT = { strict: true };

test("wake() ends one wait for each call, also directly after start() and after a restart", async () => {
  const world = { ...newWorld(), options: { ...STRICT, delay: DAY } };
  const code: Code = async (_, { sleep, sleepUntil }) => {
    await sleep(7 * DAY);
    const hours = [Date.now() / HOUR];
    await sleepUntil(30 * DAY);
    return [...hours, Date.now() / HOUR];
  };
  await live(code, async (job, clock, entities) => {
    const repairs = repairsOf(entities);
    assertEquals(await job.wake(), false, "it has not started");
    await job.start(1);
    assertEquals(await job.wake(), true);
    await clock.advance(HOUR);
    assertEquals(await Promise.all([job.wake(), job.wake()]), [true, false], "overlapping calls end one sleep");
    await clock.advance(HOUR);
    assertEquals([await job.wake("sleep"), await job.wake("delay")], [false, false]);
    assertEquals(repairs, ["wake a delay", "wake a sleep"]);
  }, world);
  await live(code, async (job, clock) => {
    await clock.advance(8 * DAY - 2 * HOUR);
    assertEquals(await job.wake("sleep#2"), true);
    assertEquals(await job.result(), [1, 8 * 24], "the workflow's clock does not jump");
    assertEquals(await statuses(job), ["sleep: skipped", "sleep#2: skipped"]);
    assertEquals(await job.wake(), false, "it has ended");
  }, world);
});

test("overlapping calls of wake() end one sleep, although its name recurs after again()", async () => {
  const code: Code = async (round, { again, sleep }) => {
    await sleep(DAY);
    return again((round as number) + 1);
  };
  await live(code, async (job) => {
    await job.start(1);
    assertEquals(await Promise.all([job.wake(), job.wake()]), [true, false]);
  }, { options: STRICT });
});

test("wake() ends a sleep beside a message or a step only by its name, and never a timeout or a backoff", async () => {
  const codes: Record<string, Code> = {
    approval: (_, { race, receive, sleep }) => race([() => receive("note"), () => sleep(DAY).then(() => "expired")]),
    work: (_, { race, sleep, step }) => race([() => step("do", hang), () => sleep(DAY).then(() => "too slow")]),
    timeout: (_, { receive }) => receive("note", { timeout: DAY }),
    backoff: (_, { step }) => step("do", () => Promise.reject(new Error("503")), { backoff: () => DAY }),
  };
  await live((input, ctx) => codes[ctx.key]!(input, ctx), async (_, clock, entities) => {
    for (const key of Object.keys(codes)) await at(entities, key).start(1);
    await clock.advance(1);
    for (const key of Object.keys(codes)) assertEquals(await at(entities, key).wake(), false, key);
    assertEquals(await at(entities, "timeout").wake((await at(entities, "timeout").status()).waits), false);
    assertEquals(await at(entities, "backoff").wake("do"), false);
    for (const key of ["approval", "work"]) assertEquals(await at(entities, key).wake("race.1/sleep"), true);
    assertEquals(await at(entities, "approval").result(), "expired");
  }, { options: STRICT });
});

test("wake() without a name ends the sleep that is due first", async () => {
  const code: Code = (_, { race, sleep }) =>
    race([() => sleep(DAY).then(() => "too late"), () => sleep(HOUR).then(() => "ran")]);
  await live(code, async (job) => {
    await job.start(1);
    assertEquals([await job.wake(), await job.result()], [true, "ran"]);
  }, { options: STRICT });
});

test("wake() leaves a paused or held workflow alone, and refuses an argument that is no name", async () => {
  const code: Code = async (_, { key, sleep, step }) => {
    await Promise.all([sleep(DAY), key === "held" && step("save", () => new WeakMap() as never)]);
  };
  await live(code, async (job, clock, entities) => {
    const held = at(entities, "held");
    await Promise.all([job.start(1), held.start(1)]);
    await clock.advance(1);
    await job.pause();
    assertEquals((await held.status()).kind, "held");
    assertEquals([await job.wake(), await job.wake("sleep"), await held.wake("sleep")], [false, false, false]);
    await assertRejects(() => job.wake({ timeout: 1 } as never), TypeError, "the name of a sleep");
  }, { options: STRICT });
});

test("a job whose delay was woken still waits for its queue", async () => {
  const world = { ...newWorld(), options: { ...STRICT, delay: DAY, queue: { limit: 1 } } };
  await live((_, { step }) => step("do", () => delay(world.clock, HOUR)), async (job, clock, entities) => {
    const second = at(entities, "b");
    for (const one of [job, second]) assertEquals([await one.start(1), await one.wake()], [true, true]);
    await clock.advance(1);
    assertEquals([(await second.status()).waits, await second.wake()], ["queue", false]);
    await clock.advance(2 * HOUR);
    assertEquals((await second.status()).kind, "done");
  }, world);
});

test("wake() ends a sleep that a deployment has extended, or has failed to shorten", async () => {
  for (const ms of [2 * DAY, HOUR]) {
    const failures: UnobservedFailure[] = [];
    const world = { ...newWorld(), options: STRICT, failures };
    const code = (ms: number): Code => (_, { sleep }) => sleep(ms);
    await live(code(DAY), async (job, clock) => {
      await job.start(1);
      await clock.advance(1);
    }, world);
    await live(code(ms), async (job, clock) => {
      await job.retry();
      await clock.advance(1);
      if (ms === HOUR) assertMatch(`${failures[0]?.error}`, /never shortened.*wake\(\)/);
      assertEquals(await job.wake(), true);
      await clock.advance(1);
      assertEquals((await job.status()).kind, "done");
    }, world);
  }
});
