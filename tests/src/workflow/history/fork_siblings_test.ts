// A fork from a failed step does not repeat what has succeeded beside it.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import type { StepContext } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Counters, delay, hang, Jobs, live } from "../jobs.ts";

/** Makes the function of a step that logs its effect, and that the original refuses if its name is in `refused`. */
function bank(...refused: string[]) {
  const [effects, keys] = [[] as string[], [] as string[]];
  const pay = (key: string, name: string) => ({ idempotencyKey }: StepContext) => {
    keys.push(idempotencyKey);
    if (key === "a" && refused.includes(name)) throw new Rejection("No such account");
    effects.push(`${key} ${name}`);
    return `${key} ${name}`;
  };
  return {
    effects,
    keys,
    pay,
    get ofFork() {
      return effects.filter((one) => one.startsWith("b "));
    },
  };
}

/** Runs "a" for an hour, ends it, forks it to "b", and returns the result of that. */
function forked(code: Code, from: string, world: Parameters<typeof live>[2] = {}): Promise<unknown> {
  return live(code, async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(3_600_000);
    await job.terminate();
    await job.fork("b", { from });
    await clock.advance(3_600_000);
    return await at(entities, "b").result();
  }, world);
}

test("a fork from a rejected step reruns the rejected steps with new idempotency keys, and keeps the others", async () => {
  for (const forgets of [true, false]) {
    const world = bank("1", "3");
    const code: Code = (_, { key, step }) =>
      Promise.all([..."01234"].map((name) => step(name, world.pay(key, name)).catch(() => "refused")));
    assertEquals(await forked(code, "1", { store: new AuditedStore({ forgets }) }), [
      "a 0",
      "b 1",
      "a 2",
      "b 3",
      "a 4",
    ]);
    assertEquals([world.ofFork, new Set(world.keys).size], [["b 1", "b 3"], 7]);
  }
});

test("a fork from a step that has a result runs all later ones again", async () => {
  const world = bank();
  await forked((_, { key, step }) => Promise.all([..."012"].map((name) => step(name, world.pay(key, name)))), "1");
  assertEquals(world.ofFork, ["b 1", "b 2"]);
});

test("a fork keeps the later steps and tells of other branches, but not what has followed the failure", async () => {
  const [world, clock] = [bank("slow"), new ManualClock()];
  const code: Code = async (_, { key, step, tell }) => {
    const other = async () => {
      await step("first", world.pay(key, "first"));
      await tell(Counters, "c", { type: "add", n: 1 });
      await step("second", world.pay(key, "second"));
    };
    await Promise.allSettled([
      step("slow", (ctx) => delay(clock, 1_000).then(() => world.pay(key, "slow")(ctx))),
      other(),
    ]);
    await step("report", world.pay(key, "report"));
    return await step("count", ({ at }) => at(Counters, "c").send({ type: "read" }));
  };
  assertEquals([await forked(code, "slow", { clock }), world.ofFork], [1, ["b slow", "b report"]]);
});

test("a fork from a step that has lost against a sleep runs that race again", async () => {
  const code: Code = async (_, { key, step, sleep }) =>
    await Promise.race([step("slow", () => key === "a" ? hang() : "in time"), sleep(1_000)]) ??
      await step("fall back", () => "late");
  assertEquals(await forked(code, "slow"), "in time");
});

test("a fork from a rejected step reruns parallel steps that were undone, and keeps those without an undo", async () => {
  const [world, clock] = [bank("pay"), new ManualClock()];
  const code: Code = (_, { key, step }) =>
    Promise.all([
      step("pay", (ctx) => delay(clock, 1_000).then(() => world.pay(key, "pay")(ctx))),
      step("book", world.pay(key, "book"), { undo: () => {} }),
      step("mail", world.pay(key, "mail")),
    ]);
  assertEquals(await forked(code, "pay", { clock }), ["b pay", "b book", "a mail"]);
});

test("a fork that is cancelled before it runs does not try the refused step", async () => {
  const world = bank("0");
  await live(async (_, { key, step }) => {
    if (key === "blocker") await step("block", hang);
    await Promise.allSettled([..."01"].map((name) => step(name, world.pay(key, name))));
  }, async (job, clock, entities) => {
    await job.start(1);
    await job.result();
    await at(entities, "blocker").start(1);
    await job.fork("b", { from: "0" });
    await at(entities, "b").cancel();
    await clock.advance(1_000);
    assertEquals([(await at(entities, "b").status()).kind, world.ofFork], ["undone", []]);
  }, { options: { queue: { limit: 1 } } });
});

test("a fork keeps a successful child if a sibling step was rejected, but reruns and reports it if a sibling child was", async () => {
  for (const [from, repeated] of [["0", ["b 0"]], ["call job/a/0", ["b 0", "b 1"]]] as const) {
    const [world, failures] = [bank("0"), [] as UnobservedFailure[]];
    const clock = new ManualClock();
    const code: Code = (input, { key, step, call }) => {
      if (input !== 1) return step("pay", world.pay(key[0]!, input as string));
      const first = from === "0" ? step("0", world.pay(key, "0")) : call(Jobs, `${key}/0`, "0");
      return Promise.allSettled([first, call(Jobs, `${key}/1`, "1")]).then(() => {});
    };
    await forked(code, from, { clock, failures });
    assertEquals([world.ofFork, failures.length], [[...repeated], repeated.length - 1]);
    for (const { error } of failures) assertStringIncludes(`${error}`, 'repeats "call job/a/1"');
  }
});

test("fork() copies a step whose undo has not started, but not one whose undo was interrupted by terminate()", async () => {
  const code: Code = async (input, { key, step, call }) => {
    if (input === "parent") return await call(Jobs, "a", 1);
    await step("book", () => {}, { undo: () => {} });
    await step("charge", () => {}, { undo: hang });
    return await step("ship", () => key === "a" ? Promise.reject(new Rejection("No parcels")) : undefined);
  };
  for (const [terminated, input] of [["a", 1], ["parent", "parent"]] as const) {
    await live(code, async (job, clock, entities) => {
      await at(entities, terminated).start(input);
      await clock.advance(1_000);
      await at(entities, terminated).terminate();
      await clock.advance(1_000);
      await assertRejects(
        () => job.fork("b", { from: "ship" }),
        Rejection,
        '"charge" was undone, or its undo had begun',
      );
      assertEquals(await job.fork("b", { from: "charge" }), true);
    });
  }
});

test("a fork from a refused item of a map keeps the items that succeeded, and runs those that were undone", async () => {
  for (const hasUndo of [false, true]) {
    const [world, clock] = [bank("1"), new ManualClock()];
    const code: Code = (_, { key, map, step }) =>
      map(
        [100, 250, 100, 100, 100, 100],
        (ms, n) =>
          step(
            "pay",
            (ctx) => delay(clock, ms).then(() => world.pay(key, `${n}`)(ctx)),
            hasUndo && n === 3 ? { undo: () => {} } : {},
          ),
        { concurrency: 2 },
      );
    const result = await forked(code, "map.1/pay", { clock, options: { strict: true } });
    assertEquals(result, ["a 0", "b 1", "a 2", hasUndo ? "b 3" : "a 3", "b 4", "b 5"]);
  }
});

test("a fork reports that it restarts a child which was cancelled when its sibling was rejected", async () => {
  const [world, failures] = [bank("1"), [] as UnobservedFailure[]];
  const code: Code = async (input, { key, step, sleep, call, map }) => {
    if (input === 1) return await map([..."0123"], (name) => call(Jobs, `${key}/${name}`, name), { concurrency: 2 });
    if (input === "1") await sleep(1_500);
    await step("pay", world.pay(key[0]!, input as string));
    await sleep(1_000);
    return input;
  };
  await forked(code, "map.1/call job/a/1", { failures, options: { strict: true } });
  assertEquals([world.effects.filter((one) => one.endsWith("2")), failures.length], [["a 2", "b 2"], 1]);
  assertStringIncludes(`${failures[0]!.error}`, 'repeats "map.2/call job/a/2", which');
});
