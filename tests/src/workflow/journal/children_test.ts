// Children of workflows. Each story must end in the same way wherever it is killed.

import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { type Message, Rejection } from "../../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  type Entities,
  entity,
  MemoryStore,
  workflow,
  type WorkflowContext,
} from "../../../../src/durable/mod.ts";
import type { Call, Withdraw } from "../../../../src/workflow/journal/requests.ts";
import { killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";
import { at, type Code, Counters, hang, Jobs, live, newWorld, type Note, outcomeOf } from "../jobs.ts";
import { alarmOf, HOUR, sample } from "../stories.ts";
import { heavyTest } from "../../../support/long.ts";

const Orders = workflow<number, unknown, Note>("order" as never);
const Parcels = workflow<number, number, Note>("parcel");

/** What the steps of a story have done, by idempotency key. */
let effects = new Map<string, string>();

/** A step that leaves its name among the effects, and "undo NAME" when it is undone. */
function act({ step }: Pick<WorkflowContext<never>, "step">, name: string) {
  return step(name, ({ idempotencyKey }) => void effects.set(idempotencyKey, name), {
    undo: (_, { idempotencyKey }) => effects.set(idempotencyKey, `undo ${name}`),
  });
}

/** The result of a workflow, or the message of its rejection. */
async function run(entities: Entities, key = "1", input = 1): Promise<unknown> {
  const order = entities.at(Orders, key);
  await order.start(input);
  return await order.result().catch((error) => error instanceof Rejection ? error.message : Promise.reject(error));
}

function story(name: string, tell: (entities: Entities) => Promise<unknown>, result: unknown, done: string[] = []) {
  test(name, async () => {
    let got: unknown;
    await killEverywhere({
      before: () => effects = new Map(),
      run: async (entities) => got = await tell(entities),
      after: () => assertEquals([got, [...effects.values()]], [result, done]),
    }, sample(8));
  });
}

story(
  "a child's result reaches its parent at any depth, even with maxSteps: 1",
  (entities) => {
    entities.host(Orders, async (n, ctx) => {
      await act(ctx, `at ${n}`);
      return n === 3 ? "deep" : `${await ctx.call(Orders, `${n + 1}`, n + 1)}!`;
    }, { maxSteps: 1 });
    return run(entities);
  },
  "deep!!",
  ["at 1", "at 2", "at 3"],
);

story(
  "a child's rejection is thrown in its parent, once the child is undone",
  (entities) => {
    entities.host(Parcels, async (_, ctx) => {
      await act(ctx, "pack");
      throw new Rejection("Too heavy", { kg: 40 });
    });
    entities.host(Orders, (n, { key, call }) => call(Parcels, key, n).catch((error) => [error.message, error.detail]));
    return run(entities);
  },
  ["Too heavy", { kg: 40 }],
  ["pack", "undo pack"],
);

story(
  "a rejection undoes the running child, then the one that is done, then the earlier step",
  (entities) => {
    entities.host(Parcels, async (n, ctx) => {
      if (n === 1) return 7;
      await act(ctx, "pack");
      await ctx.receive("note").finally(() => ctx.step("clean up", () => {}));
      return 0;
    });
    entities.host(Orders, async (_, ctx) => {
      await act(ctx, "charge");
      await ctx.call(Parcels, "a", 1, { undo: (n, { idempotencyKey }) => effects.set(idempotencyKey, `recall ${n}`) });
      await Promise.all([ctx.call(Parcels, "b", 2), ctx.sleep(HOUR).then(() => Promise.reject(new Rejection("No")))]);
    });
    return run(entities);
  },
  "No",
  ["charge", "pack", "undo pack", "recall 7", "undo charge"],
);

story(
  "a cancel reaches grandchildren, but not children that are called for cleanup",
  (entities) => {
    entities.host(Parcels, async (n, ctx) => n === 0 ? (await ctx.sleep(HOUR), await act(ctx, "apologize"), 0) : 0);
    entities.host(Orders, async (n, ctx) => {
      await act(ctx, `at ${n}`);
      if (n === 3) return await Promise.all([ctx.cancel(Orders, "1", "Changed my mind"), ctx.receive("note")]);
      return await ctx.call(Orders, `${n + 1}`, n + 1).finally(() =>
        n === 1 ? ctx.shield(() => ctx.call(Parcels, "sorry", 0)) : undefined
      );
    });
    return run(entities);
  },
  "Changed my mind",
  ["at 1", "at 2", "at 3", "undo at 3", "undo at 2", "apologize", "undo at 1"],
);

story(
  "a call() timeout cancels the child, even after the child's again()",
  (entities) => {
    entities.host(Parcels, async (n, ctx) => {
      if (n < 2) return await ctx.sleep(HOUR).then(() => ctx.again(n + 1));
      await act(ctx, "pack");
      return (await ctx.receive("note")).text.length;
    });
    entities.host(Orders, (_, { key, call }) => call(Parcels, key, 1, { timeout: 2 * HOUR }));
    return run(entities);
  },
  "The call of /parcel/1 has timed out after 7200000 ms",
  ["pack", "undo pack"],
);

story("a child that is cancelled before its first step wakes its parent", async (entities) => {
  entities.host(Parcels, async (n, ctx) => (await act(ctx, "pack"), n));
  entities.host(Orders, (n, { call }) => call(Parcels, "p", n));
  if ((await entities.at(Parcels, "p").status()).kind === "none") {
    await entities.at(Parcels, "p").cancel("Not wanted", { early: true });
  }
  return await run(entities);
}, "Not wanted");

story("a held child wakes its parent when it is repaired or terminated", async (entities) => {
  entities.host(Parcels, (_, { step }) => step("weigh", () => new WeakMap() as never));
  entities.host(Orders, (n, { key, call }) => call(Parcels, key, n));
  for (const key of "12") await entities.at(Orders, key).start(1);
  await alarmOf(entities)(1);
  await entities.at(Parcels, "1").status();
  await entities.at(Parcels, "1").skip("weigh", 7);
  await entities.at(Parcels, "2").terminate("Lost");
  return [await run(entities), await run(entities, "2")];
}, [7, "Lost"]);

story("a child that times out or is skipped by its queue wakes its parent", (entities) => {
  entities.host(Parcels, (_, { receive }) => receive("note").then(() => 0), {
    timeout: 2 * HOUR,
    queue: { limit: 1, busy: "skip" },
  });
  entities.host(Orders, (n, { call, sleep }) => {
    const calls = [call(Parcels, "p", n), sleep(HOUR).then(() => call(Parcels, "q", n))];
    return Promise.all(calls.map((one) => one.catch(({ message }) => message)));
  });
  return run(entities);
}, ["The workflow has timed out after 7200000 ms", "The workflow was skipped, because its group is busy"]);

test("a workflow's cancel() of a key does not affect its own later start of that key", async () => {
  await live(async (n, { call, start, cancel, sleep }) => {
    if (n === 2) return await sleep(1).then(() => "ran");
    await Promise.all([cancel(Jobs, "b"), start(Jobs, "b", 2), start(Jobs, "c", 2), cancel(Jobs, "c")]);
    await cancel(Jobs, "d");
    return await call(Jobs, "d", 2);
  }, async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(HOUR);
    const kinds = await Promise.all([..."abcd"].map(async (key) => (await at(entities, key).status()).kind));
    assertEquals(kinds, ["done", "done", "undone", "done"]);
  });
});

test("a shared child is cancelled only when all its callers are cancelled", async () => {
  for (const [cancelled, expected] of [["a", "undone done done"], ["ab", "undone undone undone"]] as const) {
    await live((n, { call, sleep }) => n === 1 ? call(Jobs, "c", 2) : sleep(HOUR), async (_, clock, entities) => {
      for (const key of "ab") await at(entities, key).start(1).then(() => clock.advance(1));
      for (const key of cancelled) await at(entities, key).cancel().then(() => clock.advance(1));
      await clock.advance(HOUR);
      const kinds = await Promise.all([..."abc"].map(async (key) => (await at(entities, key).status()).kind));
      assertEquals(kinds.join(" "), expected);
    });
  }
});

test("a workflow that sends a different payload on replay is held, unless only the field order differs", async () => {
  for (const verb of ["call", "start", "tell"] as const) {
    const world = newWorld();
    const code = (sent: object): Code => async (n, ctx) => {
      await Promise.all([n === 1 && Reflect.apply(ctx[verb], undefined, [Jobs, "b", sent]), ctx.sleep(HOUR)]);
    };
    await live(code(NOTE), (job, clock) => job.start(1).then(() => clock.advance(1)), world);
    await live(code({ ...NOTE, text: "other" }), async (job, clock) => {
      await clock.advance(2 * HOUR);
      assertMatch((await job.status()).error!, new RegExp(`"${verb} job/b" with .* than before.*from a step`));
    }, world);
    await live(code({ text: "", type: "note" }), (job) => job.result(), world);
  }
});

story("call() waits for a workflow that was started elsewhere, and does not cancel it on timeout", async (entities) => {
  entities.host(Parcels, async (n, { sleep }) => (await sleep(2 * HOUR), n));
  entities.host(Orders, (n, { call }) => call(Parcels, "p", 5, { timeout: n * HOUR }));
  await entities.at(Parcels, "p").start(5);
  return [await run(entities), await run(entities, "2", 2), await run(entities, "3", 2)];
}, ["The call of /parcel/p has timed out after 3600000 ms", 5, 5]);

story("call() rejects if the key was already started with different input", (entities) => {
  entities.host(Parcels, (n) => Promise.resolve(n));
  entities.host(Orders, async (n, { key, call, again }) => (await call(Parcels, key, n), again(n + 1)));
  return run(entities);
}, "Cannot call /parcel/1: that key was started with other input before; use a new key");

const CYCLE = "it is, or waits for, the workflow that calls it; use another key";

story("a workflow that calls itself is refused", (entities) => {
  entities.host(Orders, (n, { key, call }) => call(Orders, key, n));
  return run(entities);
}, `Cannot call /order/1: ${CYCLE}`);

story("a cycle of calls is refused, also among workflows that were started apart", async (entities) => {
  entities.host(Orders, async (n, { call, sleep }) => (await sleep(n * HOUR), call(Orders, `${n % 3 + 1}`, n % 3 + 1)));
  await entities.at(Orders, "2").start(2);
  await entities.at(Orders, "3").start(3);
  return await run(entities);
}, `Cannot call /order/1: ${CYCLE}`);

story(
  "a child's messages arrive before its result, and a workflow from start() survives its starter's rejection",
  (entities) => {
    entities.host(Parcels, async (n, ctx) => {
      if (n === 0) return (await ctx.receive("note"), await ctx.sleep(HOUR), await act(ctx, "survey"), 0);
      await Promise.all([..."abc"].map((text) => ctx.tell(Orders, ctx.key, { type: "note", text })));
      return n;
    });
    entities.host(Orders, async (n, { key, call, start, tell, receive }) => {
      await tell(Parcels, "survey", { type: "note", text: "early" });
      await start(Parcels, "survey", 0);
      const child = call(Parcels, key, n);
      let seen = "";
      for (let next; typeof (next = await Promise.race([child, receive("note")])) !== "number";) seen += next.text;
      throw new Rejection(seen);
    });
    return run(entities).then((seen) => entities.at(Parcels, "survey").result().then(() => seen));
  },
  "abc",
  ["survey"],
);

story("a workflow tells an actor, which tells the workflow", (entities) => {
  interface Sold extends Message {
    type: "sold";
    order: string;
  }
  const Stock = entity<Sold>("stock");
  class Item extends DurableActor<Sold, { left: number }> {
    sold({ order }: Sold, ctx: DurableContext<Sold>): void {
      ctx.tell(Orders, order, { type: "note", text: `${--this.state.left} left` });
    }
  }
  entities.host(Stock, () => new Item({ left: 5 }));
  entities.host(Orders, async (_, { key, tell, receive }) => {
    await tell(Stock, "pen", { type: "sold", order: key });
    return [(await receive("note")).text, await receive("note", { timeout: HOUR }) ?? null];
  });
  return run(entities);
}, ["4 left", null]);

test("a parent waits for a held child until that is repaired, and skip() completes a call", async () => {
  await live(async (n, { call, step }) => {
    if (n === 1) return [await call(Jobs, "b", 2), await call(Jobs, "c", 3)];
    return n === 2 ? await step("bad", () => new WeakMap() as never) : await step("hang", hang);
  }, async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(1_000);
    const child = await at(entities, "b").status();
    assertEquals([child.kind, child.parent], ["held", { kind: "job", key: "a" }]);
    await job.retry();
    const parent = await job.status();
    assertEquals([parent.kind, parent.step], ["running", "call job/b"]);
    await at(entities, "b").skip("bad", "mended");
    await clock.advance(1_000);
    assertEquals([await job.skip("call job/b"), await job.skip("call job/c", "by hand")], [false, true]);
    assertEquals(await job.result(), ["mended", "by hand"]);
  });
});

test("terminate() ends the children too, and undoes nothing", async () => {
  effects = new Map();
  await live(async (n, ctx) => {
    await act(ctx, `at ${n}`);
    await (n === 3 ? ctx.step("hang", hang) : ctx.call(Jobs, `${n as number + 1}`, n as number + 1));
  }, async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(1_000);
    await job.terminate("Enough");
    await assertRejects(() => at(entities, "3").result(), Rejection, "Enough");
    assertEquals([...effects.values()], ["at 1", "at 2", "at 3"]);
  });
});

test("call() to an unhosted kind waits and is reported, and its timeout applies once the kind is hosted", async () => {
  const world = { ...newWorld(), failures: [] };
  await live((_, { call }) => call(Parcels, "p", 1, { timeout: HOUR }), async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(2 * HOUR);
    assertEquals([(await job.status()).kind, world.failures.length], ["running", 1]);
    entities.host(Parcels, async (n, { step }) => await step("pack", () => n));
    await assertRejects(() => job.result(), Rejection, "timed out");
  }, world);
});

test("code that calls another key after a deployment is held, and the child's result is kept for it", async () => {
  const world = newWorld();
  const code = (child: string): Code => (n, { call, sleep }) =>
    n === 1 ? call(Jobs, child, 2) : sleep(HOUR).then(() => "done");
  await live(code("b"), (job, clock) => job.start(1).then(() => clock.advance(1)), world);
  await live(code("c"), async (job, clock) => {
    await clock.advance(2 * HOUR);
    assertStringIncludes((await job.status()).error!, `asks for "call job/c", where it asked for "call job/b"`);
  }, world);
  assertEquals(await live(code("b"), (job) => job.result(), world), "done");
});

test("a cancel undoes the children of a parent that is held or paused, also those that have ended meanwhile", async () => {
  for (const how of ["held", "paused"]) {
    effects = new Map();
    let isBroken = false;
    await live(async (n, ctx) => {
      if (n !== 1) return [await act(ctx, `at ${n}`), await ctx.sleep(n as number * HOUR)][0];
      const undo = () => effects.set("recall", "recall");
      const children = Promise.all([ctx.call(Jobs, "b", 2, { undo }), ctx.call(Jobs, "c", 9)]);
      await Promise.all([children, ctx.sleep(HOUR).then(() => isBroken && Promise.reject(new Error("A bug")))]);
    }, async (job, clock) => {
      await job.start(1);
      await clock.advance(1);
      if (how === "paused") await job.pause();
      else isBroken = true;
      await clock.advance(3 * HOUR);
      await job.cancel("No");
      await job.resume();
      await assertRejects(() => job.result(), Rejection, "No");
      assertEquals([...effects.values()], ["at 2", "at 9", "undo at 9", "recall"]);
    });
  }
});

test("a child that has ended before a deadline wins the race, however late its parent learns of it", async () => {
  for (const [ms, winner] of [[HOUR, "child"], [3 * HOUR, "deadline"]] as const) {
    const world = newWorld();
    let isBroken = false;
    const code: Code = async (n, { call, sleep }) => {
      if (n === 2) return await sleep(ms).then(() => "child");
      if (isBroken) throw new Error("A bad deployment");
      return await Promise.race([call(Jobs, "b", 2), sleep(2 * HOUR).then(() => "deadline")]);
    };
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(1);
      isBroken = true;
      await clock.advance(4 * HOUR);
      isBroken = false;
      await job.retry();
      assertEquals(await job.result(), winner);
    }, world);
  }
});

test("a fork keeps the result of a child whose key came from the original's", async () => {
  await live(async (n, { key, call, step }) => {
    if (n === 2) return key;
    return [await call(Jobs, `${key}-1`, 2), await step("then", () => key), await call(Jobs, `${key}-2`, 2)];
  }, async (job, _, entities) => {
    await job.start(1);
    await job.result();
    await job.fork("b", { from: "then" });
    assertEquals(await at(entities, "b").result(), ["a-1", "b", "b-2"]);
  });
});

test("a child runs no step if its parent's cancel arrives before the call", async () => {
  let steps = 0;
  await live((_, { step }) => step("pack", () => steps++), async (job, clock, entities) => {
    // After a node of format 1 has refused both, they are retried in any order.
    const journal = entities.at(entity<Call | Withdraw>("job" as never), "a");
    const caller = { kind: "job", key: "parent", note: "id call job/a", isCall: true } as const;
    await journal.send({ type: "withdraw", caller, reason: "Too late" });
    await journal.send({ type: "call", caller, start: { input: "1" } });
    await clock.advance(HOUR);
    await assertRejects(() => job.result(), Rejection, "Too late");
    assertEquals(steps, 0);
  });
});

test("a child whose step ends while its parent terminates it does not keep the process busy", async () => {
  const store = new FaultyStore(new MemoryStore({ forgets: false }));
  const packed = Promise.withResolvers<void>();
  store.fault = ({ actors }) => void (actors.get("job/b")?.run?.status === "undone" && packed.resolve());
  const code: Code = (n, { call, step }) => n === 1 ? call(Jobs, "b", 2) : step("pack", () => packed.promise);
  await live(code, async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(1);
    await job.terminate();
    await clock.advance(HOUR);
    assertEquals((await at(entities, "b").status()).isTerminated, true);
  }, { store });
});

test("invalid arguments to call() or start() hold the workflow before anything is sent", async () => {
  const cases: [Code, string][] = [
    [(_, { call }) => call(Counters as never, "b", 1), `Cannot call "counter": the first argument must be a kind from`],
    [(_, { start }) => start(Jobs, 17 as never, 1), "A key must be a well-formed string"],
    [(_, { call }) => call(Jobs, "b", 1, { timeout: NaN }), "Cannot wait NaN ms for /job/b"],
    [(_, { call }) => call(Jobs, "b", new WeakMap()), "Cannot store the input"],
    [(_, { tell }) => tell(Jobs, "b", "note" as never), "A message must be an object"],
    [(_, { step, call }) => step("a", () => call(Jobs, "b", 1) as never), `calls "call job/b" within a step`],
  ];
  for (const [code, error] of cases) {
    assertMatch(await outcomeOf(code), new RegExp(`^held: .*${error}`));
  }
});

heavyTest("tells wait for room in a full inbox", async () => {
  await live(async (n, { start, tell, sleep, receive }) => {
    if (n === 2) return void await Promise.all(Array.from({ length: 1_002 }, () => tell(Jobs, "a", NOTE)));
    await Promise.all([start(Jobs, "b", 2), sleep(HOUR)]);
    for (let left = 1_002; left > 0; left--) await receive("note");
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(2 * HOUR);
    assertEquals((await job.status()).kind, "done");
  }, { store: new MemoryStore({ forgets: false }) });
});

const NOTE = { type: "note", text: "" } as const;
