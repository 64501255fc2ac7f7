// Code that awaits or races promises which are not those of its context.

import { assertEquals, assertRejects } from "@std/assert";
import type { ManualClock } from "../../../../src/testing/spi.ts";
import { Rejection } from "../../../../mod.ts";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Counters, endOf, type Job, live } from "../jobs.ts";

const NOTE = { type: "note", text: "hello" } as const;
const start = (job: Job, clock: ManualClock) => job.start(1).then(() => clock.settle());

test("a receive() that loses a nested race, or to a foreign promise, consumes no message until it is awaited", async () => {
  const codes: Code[] = [
    async (_, { receive, sleep }) => {
      await Promise.race([Promise.any([Promise.race([receive("note"), receive("add")]).then(String)]), sleep(10)]);
      return await receive("note");
    },
    async (_, { receive, sleep }) => {
      await Promise.race([receive("note"), (async () => await sleep(10))()]);
      return await receive("note");
    },
    async (_, { receive, sleep }) => {
      await sleep(200);
      await Promise.race([receive("note"), Promise.resolve()]);
      return await receive("note");
    },
    async (_, { receive, sleep }) => {
      const answer = Promise.race([receive("note"), receive("add")]);
      await Promise.race([answer, sleep(10)]);
      await sleep(200);
      return await answer;
    },
  ];
  for (const code of codes) {
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(100);
      await job.send(NOTE);
      await clock.advance(1_000);
      assertEquals([(await job.status()).kind], ["done"]);
      assertEquals(await job.result(), NOTE);
    });
  }
});

test("code that awaits a durable actor or a workflow between steps is held, however quick the store", async () => {
  for (const forgets of [true, false]) {
    for (const callee of ["actor", "workflow"]) {
      let call: () => Promise<unknown>;
      await live((_, { step }) => call().then(() => step("next", () => {})), async (job, clock, entities) => {
        call = () =>
          callee === "actor" ? entities.at(Counters, "a").send({ type: "read" }) : at(entities, "b").status();
        await call();
        await start(job, clock);
        assertEquals((await job.status()).kind, "held");
      }, { store: new AuditedStore({ forgets }) });
    }
  }
});

const nothing = () => {};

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

test("code that waits for anything but a step is held before it does anything more", async () => {
  const wait = () => new Promise((resolve) => setTimeout(resolve, 2));
  const done: string[] = [];
  const outside = await endOf(async (_, { step }) => {
    await step("a", () => 1);
    await wait();
    return await step("b", () => done.push("b"));
  });
  assertEquals(
    outside,
    "held: its code awaits a promise outside step(), sleep() and receive(): move that call into a step",
  );
  const within = await endOf(async (_, { step }) => {
    await step("a", async () => {
      await wait();
      await step("b", () => done.push("b"));
    });
  }, false);
  assertEquals(within.startsWith("held: ") || within.startsWith("running: "), true, within);
  assertEquals(done, []);
});
