// What code leaves behind: messages that it does not await, losers of races, and waits and undos of an older release.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { MemoryStore, SqliteStore, type StepContext } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";
import { needs } from "../../../support/permissions.ts";
import { inFolder } from "../engines.ts";
import { at, type Code, Counters, delay, type Job, live, newWorld, outcomeOf, test } from "./jobs.ts";

needs("read", "write");

const ADD = { type: "add", n: 1 } as const;
const NOTE = { type: "note", text: "hello" } as const;
const fail = (): never => {
  throw new Error("The service is down");
};
const start = (job: Job, clock: ManualClock) => job.start(1).then(() => clock.settle());

Deno.test("a message that a retried step does not await is handled once, also after a restart", () =>
  inFolder(async (folder) => {
    for (const method of ["doSend", "trySend", "send"] as const) {
      let tries = 0;
      const code: Code = (_, { step }) =>
        step("count", ({ at }) => {
          at(Counters, "a")[method](ADD);
          if (++tries === 1) fail();
        });
      // Its reads take long enough for the step to end first.
      await using store = await SqliteStore.open(`${folder}/${method}.db`, { durability: "crash" });
      const world = { store, clock: new ManualClock() };
      await live(code, start, world);
      await live(code, async (job, clock, entities) => {
        await clock.advance(60_000);
        const total = await entities.at(Counters, "a").send({ type: "read" });
        assertEquals([method, (await job.status()).kind, tries, total], [method, "done", 2, 1]);
      }, world);
    }
  }));

test("a message that follows a read is delivered, even if its try ends at once", async () => {
  for (const [method, failures] of [["send", 2], ["send", 0], ["doSend", 0]] as const) {
    let tries = 0;
    await live((_, { step }) =>
      step("count", async ({ at }) => {
        await at(Counters, "a").send({ type: "read" });
        at(Counters, "b")[method](ADD);
        if (++tries <= failures) fail();
      }), async (job, clock, entities) => {
      await job.start(1);
      await clock.advance(60_000);
      assertEquals([(await job.status()).kind, await entities.at(Counters, "b").send({ type: "read" })], ["done", 1]);
    });
  }
});

test("a call of a step that the library rejects is reported, and does not end the process", async () => {
  const [clock, failures] = [new ManualClock(), [] as UnobservedFailure[]];
  let calls: (ctx: StepContext) => Promise<unknown>[];
  const code: Code = async (_, { step }) => {
    await step("careless", (ctx) => calls(ctx).forEach((call) => call.then(String)));
    await step("slow", ({ signal }) => {
      delay(clock, 20).then(() => signal.throwIfAborted());
      return delay(clock, 10_000_000);
    }, { timeout: 10, tries: 1 }).catch(String);
  };
  await live(code, async (job, _, entities) => {
    calls = (ctx) => [
      delay(clock, 10).then(() => ctx.at(Counters, "a").doSend(ADD)),
      ctx.at(Counters, "a").send({ type: "add", n: NaN }),
      entities.at(Counters, "a").send({ type: "unknown" } as never),
      at(entities, "unborn").send(NOTE),
    ];
    await job.start(1);
    await clock.advance(60_000);
    assertEquals((await job.status()).kind, "done");
  }, { clock, failures });
  assertEquals(failures.filter(({ error }) => `${error}`.includes("has not awaited a message")).length, 4);
});

test("a refusal has its class in the process that threw it, even one with a short name", async () => {
  class Ab extends Rejection {
    get advice(): string {
      return "later";
    }
  }
  const code: Code = (_, { step }) =>
    step("call", () => Promise.reject(new Ab("No"))).catch((error) => [error.advice, error instanceof Ab]);
  assertEquals(await outcomeOf(code), 'done: ["later",true]');
});

test("a getter of a refusal whose class is not known holds the workflow, unless instanceof comes first", async () => {
  // Two classes of one name leave only that name, as a restart does.
  const declare = (n: number) =>
    class Busy extends Rejection {
      get advice(): number {
        return n;
      }
    };
  const [First, Second] = [declare(1), declare(2)];
  const code = (read: (error: InstanceType<typeof First>) => unknown): Code => async (_, { step }) => {
    await step("first", () => Promise.reject(new First("No"))).catch(String);
    return await step("second", () => Promise.reject(new Second("No"))).catch(read);
  };
  assertEquals(await outcomeOf(code((error) => error instanceof Second && error.advice)), "done: 2");
  assertStringIncludes(
    await outcomeOf(code((error) => error.advice)),
    'held: its code has failed: Cannot read "advice"',
  );
});

const impatient: Code = (_, { receive }) => receive("note", { timeout: 1_000 });

test("a pending receive follows a deployment that removes or extends its timeout", async () => {
  for (const [timeout, result] of [[Infinity, NOTE], [9_000, NOTE], [4_000, undefined]] as const) {
    const world = newWorld();
    const code: Code = (_, { receive }) => receive("note", { timeout });
    await live(impatient, start, world);
    await live(code, (_, clock) => clock.advance(3_000), world);
    await live(code, async (job, clock) => {
      assertEquals((await job.status()).kind, "running");
      await clock.advance(2_000);
      await job.send(NOTE).catch(String);
      assertEquals(await job.result(), result);
    }, world);
  }
});

test("code without a timeout is held by a receive that has timed out", async () => {
  const code = (timeout: number): Code => async (_, { receive, sleep }) => {
    await receive("note", { timeout });
    await sleep(10_000);
  };
  const world = newWorld();
  await live(code(1_000), (job, clock) => job.start(1).then(() => clock.advance(2_000)), world);
  await live(code(Infinity), async (job, clock) => {
    await clock.advance(60_000);
    assertStringIncludes((await job.status()).error!, 'no timeout for "~receive note", which has timed out');
  }, world);
});

test("an undo that has failed or was refused holds the workflow if a deployment removes it", async () => {
  for (const undo of [fail, () => Promise.reject(new Rejection("Too late"))]) {
    for (const isGivenUp of [false, true]) {
      const code = (options: object): Code => async (_, { step }) => {
        await step("charge", isGivenUp ? fail : () => {}, { ...options, tries: 1 });
        throw new Rejection("No");
      };
      const world = newWorld();
      await live(code({ undo }), start, world);
      await live(code({}), async (job, clock) => {
        await clock.advance(60_000);
        const { kind, error } = await job.status();
        assertEquals(kind, "held");
        assertStringIncludes(error!, 'the undo of "charge" has not succeeded');
        await job.skip("charge");
        await clock.settle();
        assertEquals((await job.status()).kind, "undone");
      }, world);
    }
  }
});

test("the loser of a nested race, or of one against any promise, takes no message until it is awaited", async () => {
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
      }, { store: new MemoryStore({ forgets }) });
    }
  }
});
