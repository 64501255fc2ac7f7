// Code that awaits or races promises which are not those of its context.

import { assertEquals } from "@std/assert";
import type { ManualClock } from "../../../../../src/testing/mod.ts";
import { AuditedStore } from "../../../../support/audited.ts";
import { test } from "../../../../support/pure.ts";
import { at, type Code, Counters, type Job, live } from "../jobs.ts";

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
