// What an operator does with a workflow: read its history, pause, fork and delete it, and check new code against it.

import { assert, assertEquals, assertMatch, assertObjectMatch, assertRejects, assertThrows } from "@std/assert";
import { CinemaError, Rejection } from "../../../../../mod.ts";
import { type DurableEvent, type Entities, MemoryStore, workflow } from "../../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../../src/testing/intercepted_store.ts";
import { checkHistories } from "../../../../../src/testing/mod.ts";
import { killEverywhere } from "../../../../support/audited.ts";
import { test } from "../../../../support/pure.ts";
import { at, type Code, delay, hang, type Job, Jobs, live, newWorld } from "../jobs.ts";

const DAY = 86_400_000;
const note = { type: "note", text: "hi" } as const;
const fail = (text: string): never => {
  throw new Error(text);
};
const refuse = (text: string): never => {
  throw new Rejection(text);
};
const statuses = async (job: Job) => (await job.history())!.entries.map(({ name, status }) => `${name}: ${status}`);

/** The repairs that are reported from now on. */
function repairsOf(entities: Entities): string[] {
  const repairs: string[] = [];
  (async () => {
    for await (const event of entities.events as ReadableStream<DurableEvent>) {
      if (event.kind === "repaired") repairs.push([event.action, event.key, ...Object.values(event.details)].join(" "));
    }
  })();
  return repairs;
}

test("a history has the input, and each step and wait with times, tries, result and errors", async () => {
  const world = newWorld();
  let tries = 0;
  const code: Code = async (_, { step, sleep, receive }) => {
    await step("charge", () => ++tries < 4 ? fail(tries < 3 ? "503" : "504") : { id: NaN });
    await sleep(1_000);
    await receive("add", { timeout: 1_000 });
    return (await receive("note")).text;
  };
  await live(code, async (job, clock) => {
    assertEquals(await job.history(), undefined);
    await job.start({ cents: 5 });
    await clock.advance(1);
    assertObjectMatch((await job.history())!.entries[0]!, { status: "failing", tries: 1, error: "503" });
    await clock.advance(59_999);
  }, world);
  await live(code, async (job) => {
    const [charge, sleep, add, waiting] = (await job.history())!.entries;
    const { startedAt: begin } = (await job.history())!;
    assertObjectMatch(charge!, { kind: "step", status: "done", startedAt: begin, tries: 4, result: { id: NaN } });
    assertEquals(charge!.failures!.map(({ attempt, error }) => [attempt, error]), [[2, "503"], [3, "504"]]);
    assertMatch(charge!.failures![0]!.stack!, /repair_test\.ts/);
    assertEquals([sleep!.startedAt, sleep!.endedAt], [charge!.endedAt, charge!.endedAt! + 1_000]);
    assertEquals([add!.status, waiting!.status], ["timed-out", "pending"]);
    assertObjectMatch(await job.status(), { waits: "receive note", since: add!.endedAt });
    await job.send(note);
    await job.result();
    const { input, result, endedAt, entries, version } = (await job.history({ from: -1 }))!;
    assertEquals([input, result, endedAt, version], [{ cents: 5 }, "hi", begin! + 60_000, "0"]);
    assertEquals(entries.map(({ index, result, endedAt }) => [index, result, endedAt]), [[3, note, endedAt]]);
    assertEquals(await job.status(), { kind: "done", done: 1, step: "charge" });
  }, world);
});

test("a history shows what was skipped, cancelled and undone, and why a workflow is held", async () => {
  await live(async (_, { step, sleep }) => {
    await step("a", () => 1, { undo: () => refuse("Too late") });
    await step("b", hang, { undo: () => {} });
    await step("c", () => refuse("No")).catch(String);
    await sleep(DAY);
  }, async (job, clock, entities) => {
    const repairs = repairsOf(entities);
    await job.start(1);
    await clock.advance(1);
    await job.skip("b", 2);
    await clock.advance(1);
    const { since, until } = await job.status();
    assertEquals(until, since! + DAY);
    await job.cancel("Mistake");
    await clock.advance(1);
    assertEquals(await statuses(job), ["a: held", "b: undone", "c: refused", "sleep: dropped", "cancelled: done"]);
    assertEquals((await job.history())!.held!.error, '"a" cannot be undone: Too late');
    assertEquals((await job.status()).waits, undefined);
    assertEquals(repairs, ["skip a b"]);
  });
});

test("a long history is read and forked in pages", async () => {
  const big = "x".repeat(1_000);
  let runs = 0;
  await live(async (_, { step }) => {
    await Promise.all(Array.from({ length: 1_500 }, () => step("part", () => (runs++, big))));
    return await step("last", () => runs);
  }, async (job, _, entities) => {
    await job.start(1);
    await job.result();
    const { entries, total } = (await job.history())!;
    assert(total === 1_501 && entries.length === total && entries.every(({ index }, n) => index === n));
    assertEquals((await job.history({ from: 1_200, limit: 2 }))!.entries.map(({ name }) => name), [
      "part#1201",
      "part#1202",
    ]);
    await assertRejects(() => job.history({ limit: -1 }), RangeError);
    await job.fork("b", { from: "last" });
    assertEquals(await at(entities, "b").result(), 1_500);
  }, { store: new MemoryStore({ forgets: false }) });
});

test("a paused workflow lets its step end, and begins nothing until it is resumed, also in the next process", async () => {
  const world = newWorld();
  const done: string[] = [];
  const code: Code = async (_, { step, receive, sleep }) => {
    const late = sleep(500).then(() => step("late", () => done.push("late")));
    await step("slow", () => delay(world.clock, 100).then(() => done.push("slow")));
    await step("next", () => done.push("next"));
    await late;
    return (await receive("note")).text;
  };
  await live(code, async (job, clock) => {
    assertEquals(await job.pause(), false);
    await job.start(1);
    await clock.advance(1);
    assertEquals([await job.resume(), await job.pause(), await job.pause()], [false, true, false]);
    await job.send(note);
    await clock.advance(DAY);
    assertEquals(await statuses(job), ["sleep: pending", "slow: done"]);
  }, world);
  await live(code, async (job, clock) => {
    await job.retry();
    await clock.advance(DAY);
    assertObjectMatch(await job.status(), { kind: "running", isPaused: true });
    assertEquals([done, (await job.history())!.inbox], [["slow"], ["note"]]);
    assertEquals(await job.resume(), true);
    await clock.advance(1);
    assertEquals([await job.result(), done], ["hi", ["slow", "next", "late"]]);
  }, world);
});

test("pause() suspends retries and cancellation, keeps a held workflow held, and allows skip()", async () => {
  const world = newWorld();
  let tries = 0;
  let undone = 0;
  const code: Code = async (input, { step, sleep }) => {
    await step("a", () => {}, { undo: () => undone++ });
    if (input === "bug") fail("A bug");
    await step("b", () => fail(`${++tries}`));
    await sleep(DAY);
  };
  await live(code, async (job, clock, entities) => {
    await Promise.all([job.start(1), at(entities, "b").start("bug")]);
    await clock.advance(1);
    await Promise.all([job.pause(), at(entities, "b").pause()]);
    await clock.advance(DAY);
  }, world);
  await live(code, async (job, clock, entities) => {
    assertObjectMatch(await at(entities, "b").status(), { kind: "held", isPaused: true });
    assertEquals(await job.skip("b"), true);
    await job.cancel();
    await clock.advance(DAY);
    assertEquals([tries, undone, (await job.status()).kind], [1, 0, "undoing"]);
    await job.resume();
    await assertRejects(() => job.result(), Rejection, "cancelled");
    assertEquals([undone, (await job.status()).isPaused], [1, undefined]);
  }, world);
});

test("a paused parent gets the result of its child when it is resumed", async () => {
  const Parcels = workflow<void, string>("parcel");
  await live((_, { call }) => call(Parcels, "p", undefined), async (job, clock, entities) => {
    entities.host(Parcels, (_, { sleep }) => sleep(100).then(() => "label"));
    await job.start(1);
    await clock.advance(1);
    await job.pause();
    await clock.advance(DAY);
    assertEquals([(await entities.at(Parcels, "p").status()).kind, (await job.status()).kind], ["done", "running"]);
    await job.resume();
    assertEquals(await job.result(), "label");
    assertEquals((await job.history())!.entries[0]!.target, { kind: "parcel", key: "p" });
  });
});

test("fork() keeps earlier and concurrent steps, and runs the newest code from the given step", async () => {
  const world = newWorld();
  const Parcels = workflow<void, string>("parcel");
  const done: string[] = [];
  const keys = new Set<string>();
  const code = (version: string): Code => async (input, { key, step, call, receive }) => {
    const act = (name: string) => step(name, ({ idempotencyKey }) => (keys.add(idempotencyKey), done.push(name), name));
    const label = await call(Parcels, key, undefined);
    const { text } = await receive("note");
    const parts = await Promise.all([act(`mail ${key}`), act("ship")]);
    return [version, input, label, text, ...parts].join();
  };
  const host = (entities: Entities) => entities.host(Parcels, (_, { key }) => Promise.resolve(`label ${key}`));
  await live(code("old"), async (job, _, entities) => {
    host(entities);
    await job.start(1);
    await assertRejects(() => job.fork("b", { from: "ship" }), Rejection, "has not ended");
    await job.send(note);
    await job.result();
  }, world);
  await live(code("new"), async (job, _, entities) => {
    host(entities);
    const repairs = repairsOf(entities);
    await assertRejects(() => job.fork("b", { from: "shipp" }), Rejection, 'no step "shipp"');
    assertEquals([await job.fork("b", { from: "ship" }), await job.fork("b"), await job.fork("a")], [
      true,
      false,
      false,
    ]);
    assertEquals(await at(entities, "b").result(), "new,1,label a,hi,mail a,ship");
    assertEquals([done, keys.size], [["mail a", "ship", "ship"], 3]);
    assertObjectMatch((await at(entities, "b").history())!, { forkOf: "a", version: "2" });
    assertEquals((await at(entities, "b").status()).version, "2");
    assertEquals(repairs, ["fork a b ship"]);
  }, { ...world, options: { version: "2" } });
});

test("a fork and a restarted key wait in the queue, where a paused workflow keeps its slot", async () => {
  const done: string[] = [];
  await live(async (_, { key, step }) => {
    await step("charge", () => done.push(`charge ${key}`), { undo: () => done.push(`refund ${key}`) });
    await step("ship", () => key === "c" ? hang() : done.push(`ship ${key}`));
  }, async (job, clock, entities) => {
    await job.start(1);
    await job.result();
    await at(entities, "c").start(1);
    await clock.advance(1);
    await at(entities, "c").pause();
    await job.fork("b", { from: "ship" });
    await job.fork("d");
    await job.delete();
    await job.start(2);
    await job.pause();
    await clock.advance(1_000);
    const { startedAt } = (await at(entities, "b").history())!;
    assertObjectMatch(await at(entities, "b").status(), { waits: "queue", since: startedAt });
    await at(entities, "d").cancel();
    await clock.advance(1_000);
    assertEquals(done.splice(0), ["charge a", "ship a", "charge c"]);
    await at(entities, "c").terminate();
    await clock.advance(1_000);
    assertEquals(done.splice(0), ["ship b"]);
    await job.resume();
    await job.result();
    assertEquals(done, ["charge a", "ship a"]);
  }, { options: { queue: { limit: 1 } } });
});

test("steps with an undo can be copied to only one fork, even if that fork was deleted", async () => {
  await live(async (_, { key, step }) => {
    await step("charge", () => {}, { undo: () => {} });
    await step("ship", () => key === "b" ? refuse("No") : undefined);
  }, async (job, _, entities) => {
    await job.start(1);
    await job.result();
    await assertRejects(() => job.fork("b", { step: "ship" } as never), TypeError, "use from");
    const both = await Promise.allSettled(["b", "c"].map((key) => job.fork(key, { from: "ship" })));
    assertEquals(both.map(({ status }) => status), ["fulfilled", "rejected"]);
    await assertRejects(() => at(entities, "b").result());
    assertEquals(await job.fork("b", { from: "ship" }), false);
    await at(entities, "b").delete();
    for (const key of ["b", "c"]) await assertRejects(() => job.fork(key, { from: "ship" }), Rejection, "deleted fork");
    await job.fork("c", { from: "charge" });
    assertEquals((await job.history())!.forks, ["b", "c"]);
  });
});

test("a fork goes on with the children that its copied history has started", async () => {
  await live(async (n, { key, start, step, tell, call, receive }) => {
    if (n === 2) return `${key} ${(await receive("note")).text}`;
    await start(Jobs, `${key}-1`, 2);
    await step("then", () => key === "a" ? hang() : undefined);
    await tell(Jobs, `${key}-1`, note);
    return await call(Jobs, `${key}-1`, 2);
  }, async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(10);
    await job.terminate();
    await job.fork("b", { from: "then" });
    assertEquals([await at(entities, "b").result(), await at(entities, "b-1").history()], ["a-1 hi", undefined]);
  });
});

test("fork() from a repeated step name requires the occurrence number", async () => {
  await live(
    async (_, { key, step }) => [await step("pay", () => key), await step("pay", () => key)],
    async (job, _, entities) => {
      await job.start(1);
      await job.result();
      await assertRejects(() => job.fork("b", { from: "pay" }), Rejection, '"pay#1" or "pay#2"');
      await job.fork("b", { from: "pay#1" });
      await job.fork("c", { from: "pay#2" });
      assertEquals([await at(entities, "b").result(), await at(entities, "c").result()], [["b", "b"], ["a", "c"]]);
    },
  );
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

test("a fork does not copy a step that was undone", async () => {
  let isBroken = true;
  await live(async (_, { step }) => {
    await step("look", () => {});
    await step("charge", () => {}, { undo: () => {} });
    return await step("ship", () => isBroken ? refuse("No") : "shipped");
  }, async (job, _, entities) => {
    await job.start(1);
    await assertRejects(() => job.result());
    isBroken = false;
    await assertRejects(() => job.fork("b", { from: "ship" }), Rejection, '"charge" was undone');
    await job.fork("b", { from: "charge" });
    assertEquals(await at(entities, "b").result(), "shipped");
  });
});

test("a deleted key starts afresh: with new idempotency keys, and none of the old replies", async () => {
  const keys = new Set<string>();
  await live(async (input, { step, receive, reply }) => {
    await step("a", ({ idempotencyKey }) => void keys.add(idempotencyKey));
    reply(await receive("add"), input as number);
  }, async (job, _, entities) => {
    assertEquals(await job.delete(), false);
    for (const n of [1, 2, 3]) {
      assertEquals(await job.start(n), true);
      await assertRejects(() => job.delete(), Rejection, "has not ended");
      assertEquals(await job.ask({ type: "add", n }), n);
      await job.result();
      assertEquals(await job.delete(), true);
      await assertRejects(() => job.result(), CinemaError, "was deleted");
    }
    assertEquals([keys.size, (await job.status()).kind, await Array.fromAsync(entities.keys(Jobs))], [3, "none", []]);
  });
});

test("the keep option deletes a finished workflow after its retention time, which a deployment can change", async () => {
  const world = newWorld();
  const code: Code = (_, { step }) => step("a", () => 1);
  const after = (days: number, keep: number | undefined, key?: string) =>
    live(code, async (_, clock, entities) => {
      if (key !== undefined) await at(entities, key).start(1);
      await clock.advance(days * DAY + 1);
      const keys = await Array.fromAsync(entities.keys(Jobs));
      return await Promise.all(keys.map(async (key) => `${key}: ${(await at(entities, key).history())!.total}`));
    }, { ...world, options: { keep } });
  assertEquals(await after(30, undefined, "old"), ["old: 0"]);
  assertEquals(await after(1, undefined, "recent"), ["old: 0", "recent: 1"]);
  assertEquals(await after(1, 2 * DAY, "short"), ["old: 0", "recent: 1", "short: 1"]);
  assertEquals(await after(80, 90 * DAY), ["old: 0", "recent: 1", "short: 1"]);
  assertEquals(await after(10, 90 * DAY), ["old: 0"]);
  await live(code, async (_, __, entities) => {
    assertEquals((await at(entities, "old").history())!.isForgotten, true);
    await assertRejects(() => at(entities, "old").fork("b", { from: "a" }), Rejection, "history was removed");
    assertThrows(() => entities.host(workflow<void>("other"), hang, { keep: 0 }), RangeError, "keep");
    const keep = "30d" as never;
    assertThrows(() => entities.host(workflow<void>("other"), hang, { keep }), RangeError, "not a string");
  }, world);
});

test("a pause, a fork and a deletion survive a kill at every commit", async () => {
  let effects = new Map<string, string>();
  await killEverywhere({
    before: () => effects = new Map(),
    run: async (entities) => {
      entities.host(Jobs, async (_, { key, step, sleep }) => {
        await step("charge", ({ idempotencyKey }) => void effects.set(idempotencyKey, `charge ${key}`));
        await sleep(1_000);
        return await step("ship", ({ idempotencyKey }) => (effects.set(idempotencyKey, `ship ${key}`), key));
      });
      const [job, copy] = [at(entities), at(entities, "b")];
      if ((await copy.status()).kind === "none") {
        await job.start(1);
        await job.pause();
        await job.resume();
        await job.result();
        await job.fork("b", { from: "ship" });
      }
      await job.delete();
      assertEquals([await copy.result(), await job.history()], ["b", undefined]);
    },
    after: () => assertEquals([...effects.values()], ["charge a", "ship a", "ship b"]),
  });
});

test("checkHistories names the workflows that new code would hold, runs no step, and writes nothing", async () => {
  const world = newWorld();
  let runs = 0;
  const code = (first: string, isBuggy = false): Code => async (input, { step, receive }) => {
    if (input !== "new") await step(first, () => runs++);
    if (input === "done") return;
    if (input === "bug" && isBuggy) fail("A bug");
    await receive("note");
    await step("last", () => runs++);
  };
  await live(code("a", true), async (_, clock, entities) => {
    for (const key of ["bug", "done", "new", "waits"]) await at(entities, key).start(key);
    await clock.advance(1);
  }, world);
  const calls = new Set<string>();
  const store = interceptedStore(world.store, {
    commit: () => fail("It writes"),
    call: (call, method) => (calls.add(method), call()),
  });
  const check = async (code: Code, options = {}) =>
    (await checkHistories(store, Jobs, code, options)).map(({ key, error }) => `${key}: ${error.slice(0, 28)}`);
  assertEquals(await check(code("a")), []);
  assertEquals(await check(code("a", true)), ["bug: its code has failed: A bug"]);
  assertEquals(await check(code("b")), ['bug: its code asks for "b", where', 'waits: its code asks for "b", where']);
  assertEquals(await check(code("b"), { version: "2", older: { 0: code("a") } }), []);
  assertEquals((await check(code("a"), { version: "2" })).length, 3);
  assertEquals([runs, [...calls].sort()], [3, ["journals", "keys", "load"]]);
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

test("fork() is refused until the existing children that it would call again are deleted", async () => {
  let runs = 0;
  await live(async (input, { key, step, call }) => {
    if (input === "child") return await step("count", () => ++runs);
    await step("first", () => {});
    // The key of the first child comes from elsewhere, although it contains that of the workflow.
    return [await call(Jobs, "a1", "child"), await call(Jobs, `${key}/2`, "child"), await call(Jobs, "all", "child")];
  }, async (job, _, entities) => {
    await at(entities, "all").start("child");
    await at(entities, "all").result();
    await job.start(1);
    await job.result();
    for (const from of [undefined, "first", "call job/a1"]) {
      await assertRejects(() => job.fork("b", { from }), Rejection, "would call /job/a1 again");
    }
    await assertRejects(() => job.fork("b", { from: "call job/all" }), Rejection, "would call /job/all again");
    await job.fork("b", { from: "call job/a/2" });
    assertEquals(await at(entities, "b").result(), [2, 4, 1]);
    await at(entities, "a1").delete();
    await job.fork("c", { from: "first" });
    assertEquals(await at(entities, "c").result(), [5, 6, 1]);
    await assertRejects(() => job.fork("d"), Rejection, "would call /job/a1 again");
  });
});

test("fork() refuses a child that its parent has abandoned, but accepts one whose call was skipped", async () => {
  await live((input, { key, step, call }) => {
    return input === "child" ? step("ship", () => key === "fork" ? key : hang()) : call(Jobs, `${key}1`, "child");
  }, async (job, clock, entities) => {
    await Promise.all([job.start(1), at(entities, "b").start(1)]);
    await clock.advance(10);
    await at(entities, "b").skip("call job/b1");
    for (const key of ["a1", "b1"]) await at(entities, key).terminate();
    for (const ms of [0, 10]) {
      await clock.advance(ms);
      await assertRejects(() => at(entities, "a1").fork("fork", { from: "ship" }), Rejection, "its caller /job/a");
    }
    await at(entities, "b1").fork("fork", { from: "ship" });
    assertEquals(await at(entities, "fork").result(), "fork");
  });
});

test("a fork has only the tags and progress that its own run has reached", async () => {
  await live(async (_, { key, step, tag, show }) => {
    tag({ customer: "ada" });
    await step("pay", () => key === "a" ? undefined : hang());
    tag({ paid: "yes" });
    show("paid");
  }, async (job, clock, entities) => {
    await job.start(1);
    await job.result();
    await job.fork("b", { from: "pay" });
    await clock.advance(1);
    const { tags, shown } = await at(entities, "b").status();
    assertEquals([tags, shown], [{ customer: "ada" }, undefined]);
  });
});

test("a deleted and restarted workflow that calls its old child fails with advice to delete the child", async () => {
  await live(async (input, { call }) => input === "child" || await call(Jobs, "a1", "child"), async (job, clock) => {
    await job.start(1);
    await job.result();
    await job.delete();
    await clock.advance(1);
    await job.start(1);
    await assertRejects(() => job.result(), Rejection, "delete() its children too");
  });
});

test("a paused workflow stays held on a rejected undo after a restart, even if another undo would come first", async () => {
  const world = newWorld();
  const code: Code = async (_, { step }) => {
    await step("book", () => {}, { undo: () => Promise.reject(new Rejection("Too late")) });
    await step("slow", () => delay(world.clock, 1_000), { undo: hang });
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(100);
    await job.cancel();
    await clock.advance(100);
    await job.pause();
    await clock.advance(5_000);
    assertObjectMatch(await job.status(), { kind: "held", step: "book" });
  }, world);
  await live(code, async (job, clock) => {
    await clock.settle();
    assertObjectMatch(await job.status(), { kind: "held", step: "book", isPaused: true });
  }, world);
});
