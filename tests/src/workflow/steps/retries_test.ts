import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { StepGivenUpError } from "../../../../src/durable/mod.ts";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Counters, delay, hang, live, liveAndDie, newWorld } from "../jobs.ts";

const fail = (): never => {
  throw new Error("fetch failed", { cause: new Error("401") });
};

test("a step that hangs times out, is retried, and blocks no other workflow", async () => {
  const aborted: string[] = [];
  let tries = 0;
  const code: Code = async (n, { step }) =>
    await step("call", ({ signal }) => {
      if (n !== "hangs" || ++tries === 3) return `${n} ${tries}`;
      signal.addEventListener("abort", () => aborted.push(signal.reason.message));
      return hang();
    }, { timeout: 10_000 });
  await live(code, async (job, clock, entities) => {
    await job.start("hangs");
    await clock.advance(9_999);
    assertEquals((await job.status()).error, undefined);
    await clock.advance(1);
    assertEquals((await job.status()).error, "There was no answer within 10000 ms");
    await at(entities, "b").start("quick");
    await clock.advance(1_000);
    assertEquals(await at(entities, "b").result(), "quick 1");
    await clock.advance(20_000);
    assertEquals(await job.result(), "hangs 3");
  }, { options: { maxSteps: 1 } });
  assertEquals(aborted, Array(2).fill("There was no answer within 10000 ms"));
});

test("a step that exhausts its attempts is undone and throws StepGivenUpError", async () => {
  const world: string[] = [];
  await live(async (_, { step }) => {
    const options = { tries: 3, undo: (receipt: string | undefined) => void world.push(`taken back ${receipt}`) };
    try {
      await step("charge", () => {
        world.push("charged");
        throw new Error("no answer");
      }, options);
    } catch (error) {
      return error instanceof StepGivenUpError && error.message;
    }
    return "never";
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(60_000);
    assertEquals(await job.result(), 'Step "charge" failed 3 times');
  });
  assertEquals(world, ["charged", "charged", "charged", "taken back undefined"]);
});

test("a step, an undo and code that keep failing are reported with their causes", async () => {
  const failures: UnobservedFailure[] = [];
  await live(async (how, { step }) => {
    await step("charge", how === "step" ? fail : () => {}, { undo: fail });
    await step("ship", () => {});
    throw how === "undo" ? new Rejection("No") : new TypeError("A bug");
  }, async (_, clock, entities) => {
    for (const how of ["step", "undo", "code"]) await at(entities, how).start(how);
    await clock.advance(3_500);
    const { step, error, tries } = await at(entities, "undo").status();
    assertEquals([step, error, tries], ["charge", "fetch failed: 401", 3]);
  }, { failures });
  const errors = failures.map(({ error }) => error as Error & { cause: Error & { cause: Error } });
  assertEquals(errors.map(({ message, cause }) => [message, `${cause.cause}`]).sort(), [
    ['The step "charge" failed on attempt 3: fetch failed', "Error: 401"],
    ['The undo of "charge" failed on attempt 3: fetch failed', "Error: 401"],
    [
      "The workflow is held: its code has failed: A bug. If that is no bug, throw a Rejection to end the workflow, " +
      "or throw inside a step to retry",
      "TypeError: A bug",
    ],
  ]);
});

test("failed attempts count across restarts, interrupted ones do not, and the last error stays", async () => {
  const tries = [fail, hang, hang, fail, hang, fail];
  const code: Code = (_, { step }) => step("charge", () => tries.shift()!(), { tries: 3 });
  const world = newWorld();
  await live(code, (job, clock) => job.start(1).then(() => clock.settle()), world);
  await world.clock.advance(1_000);
  for (let life = 0; life < 4; life++) await liveAndDie(code, (_, clock) => clock.settle(), world);
  await live(code, async (job) => {
    const { cause } = await assertRejects(() => job.result(), StepGivenUpError);
    assertEquals([`${cause}`, tries], ["Error: fetch failed: 401", []]);
    assertStringIncludes((await job.status()).error!, "failed 3 times: fetch failed: 401");
  }, world);
});

test("an attempt that succeeds after it was given up, and a failed message that a step never awaits, are reported", async () => {
  const [clock, failures] = [new ManualClock(), [] as UnobservedFailure[]];
  await live(
    async (_, { step }) => {
      await step("slow", () => delay(clock, 1_000), { timeout: 10, tries: 1 }).catch(String);
      await step("careless", ({ at }) => void at(Counters, "a").send({ type: "unknown" } as never));
    },
    (job) => job.start(1).then(() => clock.advance(10_000)),
    { clock, failures },
  );
  const texts = failures.map(({ error }) => `${error}`).join();
  for (const part of ["succeeded after it was given up", "has not awaited a message"]) {
    assertStringIncludes(texts, part);
  }
});

test("a graceful stop keeps a short backoff, and retry() ends it", async () => {
  for (const isRetried of [false, true]) {
    const world = newWorld();
    const attemptSeconds: number[] = [];
    const send = () => {
      attemptSeconds.push(Math.round(world.clock.now() / 1_000));
      if (attemptSeconds.length < 3) fail();
    };
    const code: Code = (_, { step }) => step("send", send, { tries: 3, backoff: () => 60_000 });
    await live(code, (job, clock) => job.start(1).then(() => clock.advance(5_000)), world);
    await live(code, async (job, clock) => {
      if (isRetried) await job.retry();
      await clock.advance(180_000);
    }, world);
    assertEquals(attemptSeconds, isRetried ? [0, 5, 65] : [0, 60, 120]);
  }
});
