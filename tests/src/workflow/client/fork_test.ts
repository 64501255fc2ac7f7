// Forking a workflow from one of its steps.

import { assertEquals, assertObjectMatch, assertRejects } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { type Entities, workflow } from "../../../../src/durable/mod.ts";
import { killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, hang, Jobs, live, newWorld, repairsOf } from "../jobs.ts";

const note = { type: "note", text: "hi" } as const;

const refuse = (text: string): never => {
  throw new Rejection(text);
};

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
    assertEquals(
      [await job.fork("b", { from: "ship" }), await job.fork("b"), await job.fork("a")],
      [true, false, false],
    );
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
