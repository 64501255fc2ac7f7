// The commits in which `start`, `tell` and `cancel` are stored.

import { assertEquals } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { heavyTest } from "../../../support/long.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Counters, Jobs, live } from "../jobs.ts";

const ADD = { type: "add", n: 1 } as const;

/** How a job ends, and how many of its tells have arrived. */
function outcomeOf(code: Code): Promise<{ kind: string; told: number }> {
  return live(code, async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(60_000);
    return { kind: (await job.status()).kind, told: await entities.at(Counters, "c").send({ type: "read" }) };
  }, { store: new AuditedStore({ forgets: false }) });
}

test("a cancellation right after the last awaited tell() either prevents the tell, or keeps the result", async () => {
  const outcomes = new Set<string>();
  for (let turns = 0; turns < 20; turns++) {
    await live(async (_, { step, tell }) => {
      await step("capture", () => {}, { undo() {} });
      await tell(Counters, "c", ADD);
      await tell(Counters, "c", ADD);
    }, async (job, clock, entities) => {
      await job.start(1);
      for (let turn = 0; turn < turns; turn++) await clock.yield();
      await job.cancel();
      await clock.advance(60_000);
      outcomes.add(`${(await job.status()).kind} ${await entities.at(Counters, "c").send({ type: "read" })}`);
    });
  }
  assertEquals([...outcomes], ["undone 0", "done 2"]);
});

test("the last tell() shares the commit of the result, also after many earlier tells to workflows", async () => {
  const outcomes = new Set<string>();
  for (let turns = 0; turns < 10; turns++) {
    const captured = Promise.withResolvers<void>();
    const send: Code = async (_, { start, step, tell }) => {
      await start(Jobs, "idle", 1);
      await Promise.all(Array.from({ length: 100 }, () => tell(Jobs, "idle", { type: "note", text: "progress" })));
      await step("capture", () => captured.promise, { undo() {} });
      await tell(Jobs, "receiver", { type: "note", text: "receipt" });
    };
    const code: Code = (input, context) => {
      if (context.key === "idle") return context.sleep(3_600_000);
      return context.key === "receiver" ? context.receive("note") : send(input, context);
    };
    await live(code, async (job, clock, entities) => {
      await at(entities, "receiver").start(1);
      await job.start(1);
      await clock.advance(1_000);
      captured.resolve();
      for (let turn = 0; turn < turns; turn++) await clock.yield();
      await job.cancel();
      await clock.advance(60_000);
      outcomes.add(`${(await job.status()).kind}, receiver ${(await at(entities, "receiver").status()).kind}`);
    }, { store: new MemoryStore() });
  }
  assertEquals([...outcomes], ["undone, receiver running", "done, receiver done"]);
});

test("an awaited tell() arrives once, also if a bug, a Rejection or again() follows it", async () => {
  const after = (end: Code): Code => async (input, context) => {
    await context.tell(Counters, "c", ADD);
    await context.tell(Counters, "c", ADD);
    return await end(input, context);
  };
  assertEquals(await outcomeOf(after(() => Promise.reject(new TypeError("A bug")))), { kind: "held", told: 2 });
  assertEquals(await outcomeOf(after(() => Promise.reject(new Rejection("No")))), { kind: "undone", told: 2 });
  const again: Code = async (input, { again }) => input === 1 && await again(2);
  assertEquals(await outcomeOf(after(again)), { kind: "done", told: 4 });
});

test("each tell() of a race arrives once, without a replay", async () => {
  let executions = 0;
  const code: Code = (_, { race, step, tell }) => {
    executions++;
    return race([() => tell(Counters, "c", ADD), () => tell(Counters, "c", ADD), () => step("lose", () => {})]);
  };
  assertEquals({ ...await outcomeOf(code), executions }, { kind: "done", told: 2, executions: 1 });
});

test("an endless loop of awaited tells is committed in parts, and can be cancelled", async () => {
  await live(async (_, { tell }) => {
    for (;;) await tell(Counters, "c", ADD);
  }, async (job, clock, entities) => {
    await job.start(1);
    while ((await job.status()).done === 0) await clock.yield();
    await job.cancel();
    await clock.advance(60_000);
    const { kind, done } = await job.status();
    assertEquals(
      { kind, told: await entities.at(Counters, "c").send({ type: "read" }) },
      { kind: "undone", told: done },
    );
  });
});

heavyTest("a loop of awaited tells does not overrun the inbox of a workflow that only receives them", async () => {
  const count = 1_500;
  const send: Code = async (_, { start, tell }) => {
    await start(Jobs, "receiver", 1);
    for (let n = 0; n < count; n++) await tell(Jobs, "receiver", { type: "note", text: `${n}` });
  };
  const receiveAll: Code = async (_, { receive }) => {
    const numbers: number[] = [];
    while (numbers.length < count) numbers.push(Number((await receive("note")).text));
    return numbers.filter((n, index) => n !== index).length;
  };
  const code: Code = (input, context) => (context.key === "receiver" ? receiveAll : send)(input, context);
  const failures: UnobservedFailure[] = [];
  await live(code, async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(3_600_000);
    assertEquals({ misplaced: await at(entities, "receiver").result(), failures }, { misplaced: 0, failures: [] });
  }, { store: new MemoryStore(), failures });
});
