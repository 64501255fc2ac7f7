// A bare `Promise.race` works over the promises of the context, and is reported over any other.

import { assertEquals, assertMatch } from "@std/assert";
import type { UnobservedFailure } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, live } from "../jobs.ts";

type Context = Parameters<Code>[1];

const HOUR = 3_600_000;

/** The texts that are reported while two workflows run the code. */
async function reportsOf(code: (ctx: Context) => Promise<unknown>): Promise<string[]> {
  const failures: UnobservedFailure[] = [];
  await live(async (_, ctx) => void await code(ctx), async (job, clock, entities) => {
    await Promise.all([job.start(1), at(entities, "b").start(1)]);
    await clock.advance(HOUR);
    assertEquals((await job.status()).kind, "done");
  }, { failures });
  return failures.map(({ error }) => `${error}`);
}

const helper = async ({ receive }: Context) => (await receive("note")).text;

const OWN: Record<string, (ctx: Context) => Promise<unknown>> = {
  "commands": ({ receive, sleep, step }) => Promise.race([receive("note"), sleep(5), step("a", () => 1)]),
  "what then makes of them": ({ receive, sleep }) =>
    Promise.any([receive("note").then(({ text }) => text).catch(String), sleep(5).then(() => "late")]),
  "combinators of them": ({ receive, sleep }) => Promise.race([Promise.all([receive("note"), sleep(1)]), sleep(5)]),
  "a plain value": ({ receive }) => Promise.race([receive("note"), "none"]),
  "commands, beside an all of helpers": ({ sleep }) =>
    Promise.all([(async () => await sleep(1))(), Promise.race([sleep(5), sleep(6)])]),
  "timers within a step": ({ step }) => step("a", () => Promise.race([Promise.resolve(1)])),
};

const FOREIGN: typeof OWN = {
  "an async helper": (ctx) => Promise.race([helper(ctx), ctx.sleep(5)]),
  "a helper in any": (ctx) => Promise.any([helper(ctx), ctx.sleep(5)]),
  "a helper within all": (ctx) => Promise.race([Promise.all([helper(ctx)]).then(String), ctx.sleep(5)]),
  "a promise of its own": ({ sleep }) => Promise.race([new Promise(() => {}), sleep(5)]),
  "a chain that goes on during the race": ({ receive, sleep }) =>
    Promise.race([sleep(1).then(() => receive("note")).then(String), sleep(5)]),
  "a chain that went on before the race": async ({ receive, sleep }) => {
    const chain = sleep(1).then(() => receive("note"));
    await sleep(2);
    await Promise.race([chain, sleep(5)]);
  },
};

test("Promise.race() over promises from the workflow context is not reported", async () => {
  for (const [name, code] of Object.entries(OWN)) assertEquals(await reportsOf(code), [], name);
});

test("Promise.race() over other promises is reported once, with advice to use race()", async () => {
  for (const [name, code] of Object.entries(FOREIGN)) {
    const reports = await reportsOf(code);
    assertEquals(reports.length, 1, name);
    assertMatch(reports[0]!, /Promise\.race\(\).*Use race\(\) of the context/, name);
  }
});

test("a receive() that loses Promise.race() leaves the message for the next receive()", async () => {
  await live(async (_, { receive, sleep }) => {
    await Promise.race([receive("note").then(String), sleep(5)]);
    return (await receive("note")).text;
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(10);
    await job.send({ type: "note", text: "hello" });
    assertEquals(await job.result(), "hello");
  });
});
