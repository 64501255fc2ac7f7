// Workflows that are written as any async function is: with helpers, races, `finally`, typed errors and slips.

import { assert, assertEquals, assertInstanceOf, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { Rejection } from "../../../../../mod.ts";
import { CancelledError, MemoryStore } from "../../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../../src/testing/mod.ts";
import { test } from "../../../../support/pure.ts";
import { at, type Code, delay, hang, live, liveAndDie, newWorld, outcomeOf } from "../jobs.ts";

const refuse = (): never => {
  throw new Rejection("No");
};
const nothing = () => {};

test("an error in a helper that is awaited later reaches the code, not the process", async () => {
  const helpers: [rethrow: (error: unknown) => never, outcome: string][] = [
    [(error) => {
      throw error;
    }, "undone: No"],
    [() => {
      throw new Rejection("Another");
    }, "undone: Another"],
    [() => {
      throw new TypeError("A bug");
    }, "held: its code has failed: A bug"],
  ];
  for (const [rethrow, outcome] of helpers) {
    const code: Code = async (_, { step, sleep }) => {
      const hotel = (async () => await step("hotel", refuse).catch(rethrow))();
      await sleep(1_000);
      await hotel;
    };
    assertEquals(await outcomeOf(code), outcome);
  }
});

test("a missing await holds the workflow if a refusal or a step would be lost", async () => {
  const remedy = "(await it, or host the kind with { strict: true })";
  const codes: [Code, string][] = [
    [
      (_, { step }) => (step("ship", refuse), Promise.resolve(1)),
      `held: its code does not await the step "ship", which was refused ${remedy}: No`,
    ],
    [
      (_, { step, again }) => (step("ship", refuse), again(1)),
      `held: its code does not await the step "ship", which was refused ${remedy}: No`,
    ],
    [async (_, { step, sleep }) => {
      step("a", nothing).then(() => JSON.parse("null").field);
      await sleep(1);
    }, "held: a part of its code that nothing awaits has failed: Cannot read properties of null (reading 'field')"],
    [
      (_, { step, sleep }) => (sleep(1).then(() => step("mail", nothing)), Promise.resolve(1)),
      `held: its code has ended without awaiting the part that sleeps before the step "mail" ${remedy}`,
    ],
    [(_, { step }) => (step("ship", refuse).catch(nothing), Promise.resolve(1)), "done: 1"],
    [
      (_, { step, sleep }) => Promise.race([step("a", () => 1), sleep(1e9).then(() => step("late", refuse))]),
      "done: 1",
    ],
    [(_, { sleep, receive }) => (receive("note"), sleep(1e9).then(nothing), Promise.resolve(1)), "done: 1"],
  ];
  for (const [code, outcome] of codes) assertEquals(await outcomeOf(code), outcome);
});

test("result() waits for the steps of a branch that nothing awaits, and cancel() undoes a workflow that they hold", async () => {
  const world: string[] = [];
  const clock = new ManualClock();
  await live((_, { step }) => {
    ["pen", "ink"].forEach(async (item) => {
      await step("charge", () => void world.push(`+${item}`), { undo: () => world.push(`-${item}`) });
      await step("ship", () => delay(clock, 1_000).then(item === "ink" ? refuse : nothing));
    });
    return Promise.resolve("shipped");
  }, async (job) => {
    await job.start(1);
    const result = job.result().catch(String);
    await clock.advance(2_000);
    assertEquals([(await job.status()).kind, await job.cancel("Called off")], ["held", true]);
    assertEquals([await result, world], ["Rejection: Called off", ["+pen", "+ink", "-ink", "-pen"]]);
  }, { clock });
});

test("a step's Rejection keeps its class, fields, detail and cause", async () => {
  class OutOfStock extends Rejection<{ cause: Error; left: number }> {
    override name = "OutOfStock";
    sku = "tea";
    response = new WeakMap();
  }
  await live(
    (_, { step }) => step("a", () => Promise.reject(new OutOfStock("None", { cause: new Error("422"), left: 0 }))),
    async (job) => {
      await job.start(1);
      const error = await assertRejects(() => job.result(), OutOfStock, "None");
      assertThrows(() => error.response, TypeError, "the class WeakMap");
      const { name, sku, detail, cause } = error;
      assertEquals([name, sku, detail.left, detail.cause.message, `${cause}`], [
        "OutOfStock",
        "tea",
        0,
        "422",
        "Error: 422",
      ]);
    },
  );
});

test("an AggregateError of Rejections from Promise.any() counts as a Rejection, in a workflow and in a step", async () => {
  assertEquals(await outcomeOf((_, { step }) => Promise.any([step("a", refuse), step("b", refuse)])), "undone: No");
  const all = (...errors: Error[]): Code => (_, { step }) =>
    step("a", () => Promise.any(errors.map((one) => Promise.reject(one))));
  assertEquals(await outcomeOf(all(new Rejection("A"), new Rejection("B"))), "undone: A; B");
  assertStringIncludes(await outcomeOf(all(new Rejection("A"), new Error("503"))), "running: ");
});

test("step results keep undefined, NaN, Infinity and Rejections, and class instances become plain objects", async () => {
  class Point {
    x = 1;
  }
  const value = { tuple: [undefined, 1], numbers: [NaN, Infinity], point: new Point(), text: "~" };
  await live(
    async (_, { step }) => [await step("a", () => value as unknown), ...await Promise.allSettled([step("b", refuse)])],
    async (job) => {
      await job.start(1);
      const [first, { reason }] = await job.result() as [unknown, PromiseRejectedResult];
      assertEquals(first, { ...value, point: { x: 1 } });
      assertInstanceOf(reason, Rejection);
    },
  );
});

test("even a brief await of a foreign promise between steps holds the workflow, which can then be cancelled", async () => {
  let undone = 0;
  const digests: Promise<unknown>[] = [];
  await live(async (_, { step }) => {
    await step("a", nothing, { undo: () => undone++ });
    digests.push(crypto.subtle.digest("SHA-256", new Uint8Array(1)));
    await digests.at(-1);
    await step("b", nothing);
  }, async (_, clock, entities) => {
    for (let n = 0; n < 20; n++) {
      await at(entities, `${n}`).start(1);
      await clock.settle();
      assertEquals((await at(entities, `${n}`).status()).kind, "held");
      await at(entities, `${n}`).cancel();
      await assertRejects(() => at(entities, `${n}`).result(), Rejection);
    }
    assertEquals(undone, 20);
    // They run on another thread, which may take longer than the test.
    await Promise.all(digests);
  }, { store: new MemoryStore({ forgets: false }) });
});

test("a held workflow begins and retries no step", async () => {
  const tries: string[] = [];
  await live(async (_, { step, sleep }) => {
    await Promise.all([
      step("fails", () => Promise.reject(new Error(`${tries.push("fails")}`))),
      step("breaks", () => (tries.push("breaks"), sleep(1).catch(nothing))),
      sleep(1_000).then(() => step("later", () => tries.push("later"))),
    ]);
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(86_400_000);
    const { kind, step } = await job.status();
    assertEquals([kind, step, tries], ["held", "breaks", ["fails", "breaks"]]);
  });
});

// ------------------------------------------------------------------------------------------------------------ cancel

function locking(world: string[], work: (ctx: Parameters<Code>[1]) => Promise<unknown>): Code {
  return async (_, ctx) => {
    await ctx.step("lock", () => void world.push("lock"), { undo: () => world.push("undo") });
    try {
      await work(ctx);
    } catch (error) {
      assert(error instanceof CancelledError && !(error instanceof Rejection));
      throw new Error("Wrapped", { cause: error });
    } finally {
      await ctx.step("save", () => void world.push("save"));
      await ctx.step("unlock", () => void world.push("unlock"));
    }
  };
}

test("cancel() runs finally, also in the next process, before the steps are undone", async () => {
  const works: Parameters<typeof locking>[1][] = [({ sleep }) => sleep(1e9), ({ receive }) => receive("note")];
  for (const work of works) {
    const [effects, world] = [[] as string[], newWorld()];
    await live(locking(effects, work), (job, clock) => job.start(1).then(() => clock.settle()), world);
    await live(locking(effects, work), async (job) => {
      assertEquals([await job.cancel("Stop"), await job.cancel("Twice")], [true, true]);
      await assertRejects(() => job.result(), Rejection, "Stop");
    }, world);
    assertEquals(effects, ["lock", "save", "unlock", "undo"]);
  }
});

test("an uncaught Rejection runs the finally blocks of the workflow's other branches", async () => {
  const effects: string[] = [];
  const other = locking(effects, ({ sleep }) => sleep(1e9));
  const code: Code = (_, ctx) => Promise.all([other(_, ctx), ctx.sleep(1).then(() => ctx.step("a", refuse))]);
  assertEquals(await outcomeOf(code, () => effects.length = 0), "undone: No");
  assertEquals(effects, ["lock", "save", "unlock", "undo"]);
});

test("code that catches a cancel is undone all the same, and ends at its next wait", async () => {
  const ends: Parameters<typeof locking>[1][] = [
    () => Promise.resolve(),
    (c) => c.sleep(1),
    (c) => c.receive("note"),
    (c) => c.again(1),
  ];
  for (const end of ends) {
    const effects: string[] = [];
    await live(async (_, ctx) => {
      await ctx.sleep(1e9).catch(nothing);
      await ctx.step("a", () => void effects.push("a"), { undo: () => effects.push("-a") });
      await end(ctx);
    }, async (job, clock) => {
      await job.start(1);
      await clock.settle();
      await job.cancel("Stop");
      await assertRejects(() => job.result(), Rejection, "Stop");
    });
    assertEquals(effects, ["a", "-a"]);
  }
});

test("a bug in finally holds the workflow, and a second cancel goes on without the code", async () => {
  await live((_, { sleep }) => sleep(1e9).finally(() => JSON.parse("null").field), async (job, clock) => {
    await job.start(1);
    for (const kind of ["held", "undone"]) {
      await clock.settle();
      await job.cancel();
      await clock.settle();
      assertEquals((await job.status()).kind, kind);
    }
  });
});

test("steps that were never tried do not begin after a cancel or a refusal, also after a crash", async () => {
  for (const how of ["cancel", "crash", "refusal"]) {
    const world = { ...newWorld(), options: { maxSteps: 3 } };
    const sent = new Set<number>();
    const mail = (n: number) => (sent.add(n), delay(world.clock, 1_000).then(how === "refusal" ? refuse : nothing));
    const code: Code = (_, { step }) => Promise.all(Array.from({ length: 10 }, (_, n) => step("mail", () => mail(n))));
    if (how === "crash") await liveAndDie(code, (job, clock) => job.start(1).then(() => clock.settle()), world);
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(500);
      if (how !== "refusal") await job.cancel();
      await clock.advance(10_000);
      assertEquals([(await job.status()).kind, [...sent]], ["undone", [0, 1, 2]], how);
    }, world);
  }
});

test("cancel() returns false if the workflow already has a result", async () => {
  await live((_, { step }) => Promise.race([step("slow", hang), step("fast", () => 1)]), async (job) => {
    await job.start(1);
    assertEquals([await job.result(), await job.cancel()], [1, false]);
  });
});

// -------------------------------------------------------------------------------------------------------------- time

test("sleep(), sleepUntil() and receive() accept a time in the past", async () => {
  await live(async (_, { sleep, sleepUntil, receive, step }) => {
    await Promise.all([sleep(-1), sleepUntil(-1), receive("note", { timeout: -1 })]);
    await sleepUntil(new Date(5_000));
    await step("a", nothing);
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(4_999);
    assertEquals((await job.status()).kind, "running");
    await clock.advance(1);
    assertEquals((await job.status()).kind, "done");
  });
});

test("deadlines that passed during downtime end in their order, and before a later message", async () => {
  const code: Code = async (_, { sleep, receive }) => {
    const order: unknown[] = [];
    await Promise.all([
      receive("note").then(({ text }) => order.push(text)),
      ...[3, 1, 2].map((n) => sleep(n * 1_000).then(() => order.push(n))),
    ]);
    return order;
  };
  const world = newWorld();
  await live(code, (job, clock) => job.start(1).then(() => clock.settle()), world);
  await world.clock.advance(10_000);
  await live(code, async (job) => {
    await job.send({ type: "note", text: "late" });
    assertEquals(await job.result(), [1, 2, 3, "late"]);
  }, world);
});
