// result, cancel, retry, skip, again and close, combined with each other and with a store that fails.

import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { AskTimeoutError, Rejection } from "../../../../../mod.ts";
import { MemoryStore, workflow } from "../../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../../src/testing/mod.ts";
import { test } from "../../../../support/pure.ts";
import { FaultyStore } from "../../faulty_store.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, type Code, hang, live, type Note } from "../jobs.ts";

const note = (text: string): Note => ({ type: "note", text });
const newWorld = () => ({ store: new FaultyStore(new MemoryStore({ forgets: false })), clock: new ManualClock() });

test("result() that waits before the start survives a retry()", async () => {
  await live((_, { step }) => step("a", () => "done"), async (job, clock) => {
    const result = job.result({ timeout: 1_000 }).catch(String);
    await clock.advance(1);
    await job.retry();
    await clock.advance(1);
    await job.start(1);
    await clock.advance(1_000);
    assertEquals(await result, "done");
  });
});

test("result() does not wait for a step that has lost a race", async () => {
  await live((_, { step }) => Promise.race([step("slow", hang), step("fast", () => "fast")]), async (job, clock) => {
    const result = job.result({ timeout: 1_000 }).catch(String);
    await job.start(1);
    await clock.advance(1_000);
    assertEquals(await result, "fast");
  });
});

test("result() with an aborted signal leaves no timer behind", async () => {
  await live(hang, async (job, clock) => {
    await assertRejects(() => job.result({ timeout: 10, signal: AbortSignal.abort() }));
    await clock.advance(100);
  });
});

test("a fractional maxSteps is rounded down", async () => {
  let begun = 0;
  const run = () => (begun++, hang());
  await live((_, { step }) => Promise.all([step("a", run), step("b", run), step("c", run)]), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    assertEquals(begun, 1);
  }, { options: { maxSteps: 1.5 } });
});

for (const action of ["close", "retry"]) {
  test(`a replay that ${action}() interrupts starts no step`, async () => {
    let begun = 0;
    const duringReplay: (() => unknown)[] = [];
    await live((_, { step }) => {
      duringReplay.pop()?.();
      return step("a", () => (begun++, hang()));
    }, async (job, clock, entities) => {
      await job.start(1);
      await clock.advance(1);
      begun = 0;
      duringReplay.push(() => action === "close" ? entities.close() : job.retry());
      await job.retry();
      await clock.advance(1_000);
      assertEquals(begun, action === "close" ? 0 : 1);
    });
  });
}

test("again() waits for a step that the code does not await, also after a restart", async () => {
  const world = newWorld();
  let tries = 0;
  const code: Code = async (round, { step, again }) => {
    if (round === 2) return tries;
    step("mail", () => ++tries === 1 ? hang() : undefined);
    return await again(2);
  };
  await live(code, (job, clock) => job.start(1).then(() => clock.advance(1)), world);
  await live(code, async (job) => assertEquals(await job.result(), 2), world);
});

test("skip() is stored when it resolves, and only the first of two counts", async () => {
  const world = newWorld();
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
  const world = newWorld();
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

test("code that fails before its first step can be cancelled", async () => {
  await live(() => JSON.parse("oops"), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    await job.cancel();
    await clock.advance(1);
    assertEquals((await job.status()).kind, "undone");
  });
});

test("a cancel that arrives while the code fails is carried out", async () => {
  let cancel: () => unknown;
  let refunds = 0;
  await live(async (_, { step }) => {
    await step("charge", () => {}, { undo: () => refunds++ });
    cancel();
    throw new TypeError("A bug");
  }, async (job, clock) => {
    cancel = () => job.cancel();
    await job.start(1);
    await clock.advance(1_000);
    assertEquals([(await job.status()).kind, refunds], ["undone", 1]);
  });
});

test("messages that arrive together all reach a suspended workflow", async () => {
  await live((_, { receive }) => Promise.all([receive("note"), receive("note")]), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    await Promise.all([job.send(note("a")), job.send(note("b"))]);
    await clock.advance(1_000);
    assertEquals((await job.status()).kind, "done");
  }, newWorld());
});

for (const pauseMs of [1, 5_000]) {
  test(`a start() whose commit failed does not affect another start() ${pauseMs} ms later`, async () => {
    const world = newWorld();
    await live((input, { step }) => step(`pay ${input}`, () => input), async (job, clock) => {
      world.store.fault = () => "full";
      await assertRejects(() => job.start("refused"));
      await clock.advance(1);
      world.store.fault = () => undefined;
      await clock.advance(pauseMs);
      assert(await job.start("stored"));
      const result = job.result({ timeout: 5_000 }).catch(String);
      await clock.advance(5_000);
      assertEquals(await result, "stored");
    }, world);
  });
}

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
  }, newWorld());
});

test("a step or workflow may throw a value that cannot be converted to a string", async () => {
  const fail = () => Promise.reject(Object.create(null));
  await live((_, { step }) => step("a", fail, { tries: 1 }).catch(fail), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    assertEquals((await job.status()).kind, "held");
  });
});

test("redelivered timers do not wait for their workflows' steps, and so block no other timers", async () => {
  const clock = new ManualClock();
  const store = new FaultyStore(new MemoryStore({ forgets: false }), clock, {
    next: () => 0,
    bytes: (n) => new Uint8Array(n),
  });
  const code: Code = async (ms, { sleep, step }) => {
    await sleep(ms as number);
    if (ms === 1_000) await step("slow", hang);
    else hasWoken = true;
  };
  let hasWoken = false;
  const keys = Array.from({ length: 300 }, (_, n) => `${n}`);
  await live(code, async (job, clock, entities) => {
    // A message makes a journal handle its due timer before the regular delivery does.
    clock.schedule(1_001, () => keys.forEach((key) => at(entities, key).status()));
    job.start(2_000);
    for (const key of keys) at(entities, key).start(1_000);
    await clock.advance(999);
    // Only the scan for due timers is slow.
    store.pauseMs = 100;
    store.fault = () => void (store.pauseMs = 0);
    await clock.advance(10_000);
    assert(hasWoken);
    // Closing stores which steps have not begun, and this store needs the clock for that.
    await Promise.all([entities.close(), clock.advance(1_000)]);
  }, { store, clock });
});

test("a step whose rejection is too large to store can be skipped", async () => {
  await live((_, { step }) => step("a", () => Promise.reject(new Rejection("x".repeat(17e6)))), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    assert(await job.skip("a", "skipped"));
    assertEquals(await job.result(), "skipped");
  });
});

test("a workflow that is loaded again after again() passes the checks of the test store", async () => {
  const clock = new ManualClock();
  const slow = () => new Promise<void>((resolve) => clock.schedule(600_000, resolve));
  await live((round, { step, again }) => round === 1 ? again(2) : step("slow", slow), async (job) => {
    await job.start(1);
    await clock.advance(1_000_000);
    assertEquals((await job.status()).kind, "done");
  }, { clock });
});

test("result() keeps waiting when the store refuses another request", async () => {
  const world = newWorld();
  await live(async (_, { receive }) => (await receive("note")).text, async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    world.store.fault = () => "full";
    const refused = assertRejects(() => job.send(note("refused")));
    const result = job.result().catch(String);
    await refused;
    world.store.fault = () => undefined;
    await job.send(note("stored"));
    await clock.advance(5_000);
    assertEquals(await result, "stored");
  }, world);
});

test("a step that exhausted its attempts just before a restart does not fail the run after again()", async () => {
  const world = newWorld();
  const code: Code = async (round, { step, again }) => {
    if (round === 2) return await step("a", () => "done");
    step("a", () => {
      // Giving up is stored, but the outcome is not.
      let commits = 0;
      world.store.fault = () => commits++ > 0 ? "full" : undefined;
      throw new Error("No answer");
    }, { tries: 1 }).catch(String);
    return await again(2);
  };
  await live(code, (job, clock) => job.start(1).then(() => clock.advance(1)), world);
  world.store.fault = () => undefined;
  await live(code, async (job) => assertEquals(await job.result(), "done"), world);
});

test("a result() that times out says so if no node hosts the workflow", async () => {
  const Orders = workflow<void, void>("order");
  await using nodes = new Nodes();
  const order = (await nodes.start("sender", () => {})).at(Orders, "1");
  const timeOut = () => nodes.run(assertRejects(() => order.result({ timeout: 500 }), AskTimeoutError));
  assertMatch((await timeOut()).message, /see its status\(\)\. It may also have ended, .* No node hosts "order"$/);
  await nodes.start("a", (entities) => entities.host(Orders, () => Promise.resolve()));
  await nodes.clock.advance(1_000);
  assertMatch((await timeOut()).message, /see its status\(\)$/);
});
