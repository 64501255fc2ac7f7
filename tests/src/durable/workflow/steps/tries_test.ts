// Steps that are retried, that fail for long, that outlive a process or kill it, and that compete for room.

import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import type { UnobservedFailure } from "../../../../../mod.ts";
import { Rejection } from "../../../../../mod.ts";
import { MemoryStore, StepGivenUpError } from "../../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../../src/testing/mod.ts";
import { test } from "../../../../support/pure.ts";
import { at, type Code, Counters, delay, hang, Jobs, live, liveAndDie, newWorld } from "../jobs.ts";

const fail = (): never => {
  throw new Error("fetch failed", { cause: new Error("401") });
};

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
  for (let life = 0; life < 4; life++) await liveAndDie(code, (_, clock) => clock.settle(), world);
  await live(code, async (job) => {
    const { cause } = await assertRejects(() => job.result(), StepGivenUpError);
    assertEquals([`${cause}`, tries], ["Error: fetch failed: 401", []]);
    assertStringIncludes((await job.status()).error!, "failed 3 times: fetch failed: 401");
  }, world);
});

test("a step that keeps killing its process holds its own workflow, and no other", async () => {
  for (const killsAfterMs of [0, 30_000]) {
    const world = newWorld();
    const keys = ["before", "killer", "after"];
    let [killedAt, now] = [Infinity, () => 0];
    const code: Code = (_, { step, key }) =>
      step("work", () => {
        if (key === "killer") killedAt = now() + killsAfterMs;
        return hang();
      });
    let kinds: string[] = [];
    for (let lives = 0; !kinds.includes("held"); lives++) {
      assert(lives < 12);
      await liveAndDie(code, async (_, clock, entities) => {
        [killedAt, now] = [Infinity, () => clock.now()];
        for (const key of keys) await at(entities, key).start(1);
        await clock.settle();
        kinds = await Promise.all(keys.map(async (key) => (await at(entities, key).status()).kind));
        // The others end at last, or the killer would have to wait for ever longer.
        while (!kinds.includes("held") && clock.now() < killedAt) {
          await clock.advance(killedAt === Infinity ? 20_000 : killedAt - clock.now());
        }
      }, world);
    }
    assertEquals(kinds, ["running", "held", "running"]);
    await live((_, { step }) => step("work", () => "mended"), async (_, clock, entities) => {
      await clock.advance(1_000);
      assertStringIncludes((await at(entities, "killer").status()).error!, 'while "work" was running');
      await at(entities, "killer").retry();
      assertEquals(await at(entities, "killer").result(), "mended");
    }, world);
  }
});

test("clean restarts do not count as crashes of a long step", async () => {
  const world = newWorld();
  for (let life = 0; life < 12; life++) {
    await live((_, { step }) => step("work", hang), async (job, clock) => {
      await job.start(1);
      await clock.settle();
      assertEquals((await job.status()).kind, "running");
    }, world);
  }
});

test("close() waits for running steps as long as it is told to, and begins no others", async () => {
  for (const [timeout, expected] of [[5_000, ["a", "b"]], [500, ["a", "a", "b"]]] as const) {
    const world = newWorld();
    const begun: string[] = [];
    const code: Code = async (_, { step }) => {
      for (const name of ["a", "b"]) await step(name, () => (begun.push(name), delay(world.clock, 1_000)));
    };
    await live(code, async (job, clock, entities) => {
      await job.start(1);
      await clock.settle();
      const closedAt = entities.close({ timeout }).then(() => clock.now());
      await clock.advance(10_000);
      assertEquals([await closedAt, begun], [Math.min(timeout, 1_000), ["a"]]);
    }, world);
    await live(code, (_, clock) => clock.advance(10_000), world);
    assertEquals(begun, [...expected]);
  }
});

test("workflows that wait for each other within steps make progress, within maxSteps", async () => {
  let [running, most] = [0, 0];
  let child: (key: string) => ReturnType<typeof at>;
  await live((depth, { step, key }) =>
    step("count", async () => {
      const children = depth === 0 ? [] : [child(`${key}/0`), child(`${key}/1`)];
      for (const one of children) await one.start(depth as number - 1);
      const counts = await Promise.all(children.map((one) => one.result() as Promise<number>));
      most = Math.max(most, ++running);
      await Promise.resolve();
      running--;
      return counts.reduce((sum, count) => sum + count, 1);
    }), async (job, _, entities) => {
    child = (key) => entities.at(Jobs, key);
    await job.start(3);
    assertEquals([await job.result(), most], [15, 1]);
  }, { options: { maxSteps: 1 } });
});

test("a wide fan-out leaves room for other workflows", async () => {
  const clock = new ManualClock();
  await live(
    (length, { step }) =>
      Promise.all(Array.from({ length: length as number }, () => step("a", () => delay(clock, 1_000)))),
    async (job, _, entities) => {
      await job.start(200);
      await clock.advance(500);
      await at(entities, "small").start(1);
      await clock.advance(2_000);
      assertEquals((await at(entities, "small").status()).kind, "done");
    },
    { clock, store: new MemoryStore({ forgets: false }), options: { maxSteps: 5 } },
  );
});

test("starting more parallel steps than a history can store holds the workflow, and the error names the limit", async () => {
  const name = "x".repeat(10_000);
  await live(
    (_, { step }) => Promise.all(Array.from({ length: 2_000 }, (_, n) => step(`${n}${name}`, () => {}))),
    async (job, clock) => {
      await job.start(1);
      await clock.settle();
      assertStringIncludes((await job.status()).error!, "2000 steps and waits at once, which take more than the limit");
    },
  );
});

test("parallel children whose encoded inputs exceed the history's size limit hold the workflow", async () => {
  const input = '"'.repeat(250_000);
  await live(
    (_, { call }) => Promise.all(Array.from({ length: 20 }, (_, n) => call(Jobs, `${n}`, input))),
    async (job, clock) => {
      await job.start(1);
      await clock.settle();
      assertStringIncludes((await job.status()).error!, "20 steps and waits at once");
    },
  );
});

test("a workflow that has asked for too many steps keeps none of them, and a cancel undoes its earlier ones", async () => {
  const [name, log] = ["x".repeat(1_000_000), [] as string[]];
  await live(async (_, { step }) => {
    await step("first", () => {}, { undo: () => log.push("undone") });
    await Promise.all(Array.from({ length: 100_000 }, () => step(name, () => void log.push("ran"))));
  }, async (job, clock) => {
    await job.start(1);
    await clock.settle();
    assertStringIncludes((await job.status()).error!, "100000 steps and waits at once");
    await job.cancel();
    await clock.settle();
    assertEquals([(await job.status()).kind, log], ["undone", ["undone"]]);
  });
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
