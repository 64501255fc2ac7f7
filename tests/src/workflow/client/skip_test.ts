import { assert, assertEquals, assertMatch, assertObjectMatch, assertRejects } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { checkHistories, ManualClock } from "../../../../src/testing/spi.ts";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, hang, Jobs, live, liveAndDie, newWorld, repairsOf } from "../jobs.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";

const fail = (text: string): never => {
  throw new Error(text);
};
const refuse = (text: string): never => {
  throw new Rejection(text);
};

const newFaultyWorld = () => ({
  store: new FaultyStore(new MemoryStore({ forgets: false })),
  clock: new ManualClock(),
});

test("skip() can skip an undo, which the history marks, and checkHistories() finds a removed undo", async () => {
  const world = newWorld();
  const code = (options: object): Code => async (_, { step }) => {
    await step("charge", () => {}, options);
    refuse("No");
  };
  const failing = code({ undo: () => Promise.reject({ code: 503, message: "Away" }) });
  await assertRejects(() => checkHistories(world.store, Jobs, failing), TypeError, "nothing of that kind");
  assertEquals(await checkHistories(world.store, Jobs, failing, { allowEmpty: true }), []);
  await live(failing, async (job, clock) => {
    await job.start(1);
    await clock.advance(10);
    assertEquals((await job.status()).error, "503: Away");
    assertEquals(await checkHistories(world.store, Jobs, failing), []);
    assertMatch((await checkHistories(world.store, Jobs, code({})))[0]!.error, /undo of "charge" .* was removed/);
    assertEquals(await job.skip("charge", 1, { isUndo: false }), false);
    assertEquals(await job.skip("charge", undefined, { isUndo: true }), true);
    assertObjectMatch((await job.history())!.entries[0]!, { status: "undone", hasUndo: true, isUndoSkipped: true });
  }, world);
});

test("skip() of an ambiguous step name rejects and asks for the occurrence number", async () => {
  const pay = (n: number) => n === 2 ? fail("Down") : hang();
  await live((_, { step }) => Promise.all([1, 2, 3].map((n) => step("pay", () => pay(n)))), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    await assertRejects(() => job.skip("pay", 0), Rejection, '"pay#1" or "pay#2", which is stuck');
    for (const n of [1, 2, 3]) assertEquals(await job.skip(`pay#${n}`, n), true);
    assertEquals(await job.result(), [1, 2, 3]);
  });
});

test("skip() is stored when it resolves, and only the first of two counts", async () => {
  const world = newFaultyWorld();
  let charged = 0;
  const code: Code = (_, { step }) => step("charge", () => (charged++, new WeakMap() as never));
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    assertEquals(await Promise.all([job.skip("charge", "first"), job.skip("charge", "second")]), [true, false]);
  }, world);
  await live(code, async (job, clock) => {
    await clock.advance(1);
    assertEquals(charged, 1);
    assertEquals(await job.result(), "first");
  }, world);
});

test("skip() rejects if the entities close before it is stored", async () => {
  const world = newFaultyWorld();
  await live((_, { step }) => step("a", hang), async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(1);
    world.store.fault = () => "full";
    const skipping = job.skip("a").catch((error) => error.name);
    await clock.advance(1);
    await entities.close();
    assertEquals(await skipping, "StoreLostError");
  }, world);
});

test("a workflow stays held until each of its held steps is skipped", async () => {
  const bad = () => new WeakMap() as never;
  await live((_, { step }) => Promise.all([step("a", bad), step("b", bad)]), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    await job.skip("b", 2);
    const { kind, error } = await job.status();
    assertEquals([kind, error?.includes('"a"')], ["held", true]);
    await job.skip("a", 1);
    assertEquals(await job.result(), [1, 2]);
  });
});

test("skip() and again() enforce the size limit on values", async () => {
  const large = "x".repeat(2_000_000);
  await live(async (input, { again }) => input === 1 && await again(large), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    assertEquals((await job.status()).kind, "held");
    await assertRejects(() => job.skip("a", large), RangeError, "the limit is");
  });
});

test("a step within a step or an undo holds the workflow until it is skipped", async () => {
  await live(async (_, { step }) => {
    await step("a", () => {}, { undo: () => step("in undo", () => {}) });
    await step("b", () => step("in step", () => {}));
    throw new Rejection("No");
  }, async (job, clock) => {
    await job.start(1);
    for (const [outer, inner] of [["b", "in step"], ["a", "in undo"]] as const) {
      await clock.advance(1);
      const { kind, error } = await job.status();
      assertEquals([kind, error?.includes(inner)], ["held", true]);
      assert(await job.skip(outer));
    }
    await assertRejects(() => job.result(), Rejection, "No");
  }, newFaultyWorld());
});

test("a step whose rejection is too large to store can be skipped", async () => {
  await live((_, { step }) => step("a", () => Promise.reject(new Rejection("x".repeat(17e6)))), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    assert(await job.skip("a", "skipped"));
    assertEquals(await job.result(), "skipped");
  });
});

test("skip() resolves a step whose result is too large, and an undo that is rejected", async () => {
  const world: string[] = [];
  await live(async (_, { step }) => {
    const file = await step("load", () => "x".repeat(2_000_000), {
      undo: () => {
        throw new Rejection("It is too late");
      },
    });
    await step("charge", () => void world.push(`charged for ${file}`), { undo: () => void world.push("refunded") });
    throw new Rejection("No");
  }, async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(1_000);
    assertEquals(
      [...entities.held(Jobs)],
      [{
        key: "a",
        error: 'Cannot store the result of "load" of 2000002 characters: the limit is 1048576' +
          ". Store the data elsewhere, and pass its id",
      }],
    );
    assertEquals([await job.skip("charge"), await job.skip("load", "a file")], [false, true]);
    await clock.advance(1_000);
    assertEquals(await job.status(), {
      kind: "held",
      step: "load",
      done: 2,
      error: '"load" cannot be undone: It is too late',
    });
    assertEquals(await job.skip("load"), true);
    await assertRejects(() => job.result(), Rejection, "No");
    assertEquals([...entities.held(Jobs)], []);
  });
  assertEquals(world, ["charged for a file", "refunded"]);
});

test("skip() supplies the result of a step that keeps failing", async () => {
  await live(async (_, { step }) =>
    await step("ship", (): string => {
      throw new Error("The service has closed down");
    }), async (job, clock) => {
    await job.start(1);
    await clock.advance(10_000);
    assertEquals([await job.skip("charge"), await job.skip("ship", "by hand")], [false, true]);
    assertEquals(await job.result(), "by hand");
  });
});

test("skip() returns true if the step ends a run, and a pending run of the key then begins", async () => {
  await live((n, { step }) => step("push", () => fail(`No ${n}`)), async (job, clock, entities) => {
    const repairs = repairsOf(entities);
    await job.start(1);
    await clock.advance(1);
    await job.start(2);
    assertEquals(await job.skip("push"), true);
    await clock.advance(1);
    assertEquals({ repairs, input: (await job.history())!.input }, { repairs: ["skip a push"], input: 2 });
  }, { options: { strict: true, rerun: "wait" } });
});

test("skip() that races with terminate() returns true exactly if the history has the skip", async () => {
  const code: Code = (_, { sleep, step }) => step("push", () => fail("Down")).then(() => sleep(60_000));
  await live(code, async (_, clock, entities) => {
    for (let microtasks = 0; microtasks < 40; microtasks += 2) {
      const job = at(entities, `${microtasks}`);
      await job.start(1);
      await clock.advance(1);
      const skipping = job.skip("push");
      for (let n = 0; n < microtasks; n++) await undefined;
      await job.terminate();
      assertEquals(await skipping, (await job.history())!.entries[0]!.status === "skipped", `${microtasks}`);
    }
  }, { options: { strict: true } });
});

test("skip() that races with retry() skips the step", async () => {
  await live((_, { step }) => step("push", () => fail("Down")), async (_, clock, entities) => {
    for (let microtasks = 0; microtasks < 20; microtasks++) {
      const job = at(entities, `${microtasks}`);
      await job.start(1);
      await clock.advance(1);
      const skipping = job.skip("push", "by hand");
      for (let n = 0; n < microtasks; n++) await undefined;
      await job.retry();
      assertEquals([await skipping, await job.result()], [true, "by hand"], `${microtasks}`);
    }
  }, { options: { strict: true } });
});

test("an interrupted skip() does not skip the step of the key's next run", async () => {
  const code: Code = (_, { sleep, step }) => step("push", hang).then(() => sleep(60_000));
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    const [isSkipped] = await Promise.all([job.skip("push"), job.retry(), job.terminate(), job.start(2)]);
    await clock.advance(1);
    const { input, entries } = (await job.history())!;
    assertEquals([isSkipped, input, entries.map(({ status }) => status)], [false, 2, ["pending"]]);
  }, { options: { strict: true, rerun: "wait" } });
});

test("an interrupted skip() does not skip the step of a new workflow with the key of a deleted one", async () => {
  await live((_, { step }) => step("push", hang), async (_, clock, entities) => {
    for (let microtasks = 0; microtasks < 10; microtasks++) {
      const job = at(entities, `${microtasks}`);
      await job.start(1);
      await clock.advance(1);
      const calls: Promise<unknown>[] = [job.skip("push")];
      for (const call of [() => job.retry(), () => job.terminate(), () => job.delete(), () => job.start(2)]) {
        calls.push(call());
        for (let n = 0; n < microtasks; n++) await undefined;
      }
      const [isSkipped] = await Promise.all(calls);
      await clock.advance(1);
      assertEquals([isSkipped, (await job.status()).kind], [false, "running"], `${microtasks}`);
    }
  }, { store: new MemoryStore({ forgets: false }), options: { strict: true } });
});

test("skip() that is interrupted by two calls of retry() skips the step", async () => {
  await live((_, { step }) => step("push", hang), async (_, clock, entities) => {
    for (let microtasks = 0; microtasks < 50; microtasks += 5) {
      const job = at(entities, `${microtasks}`);
      await job.start(1);
      await clock.advance(1);
      const calls = [job.skip("push"), job.retry()];
      for (let n = 0; n < microtasks; n++) await undefined;
      const [isSkipped] = await Promise.all([...calls, job.retry()]);
      assertEquals([isSkipped, (await job.status()).kind], [true, "done"], `${microtasks}`);
    }
  }, { store: new MemoryStore({ forgets: false }), options: { strict: true } });
});

test("skip() finds a hanging step before the next process has resumed the workflow", async () => {
  const world = newWorld();
  const code: Code = (_, { step }) => step("ship", hang);
  await liveAndDie(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
  }, world);
  await live(code, async (job) => {
    assertEquals(await job.skip("ship", "by hand"), true);
    assertEquals(await job.result(), "by hand");
  }, world);
});
