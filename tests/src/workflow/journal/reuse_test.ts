// Keys of workflows that are used twice, or never started.

import { assertEquals, assertMatch } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { workflow } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Jobs, live } from "../jobs.ts";

const HOUR = 3_600_000;
const DAY = 86_400_000;
const Kids = workflow<unknown, unknown>("kid" as never);
/** Runs a job for each key and input, an hour apart. Returns how they stand, and what was reported. */
async function runAll(code: Code, inputs: Record<string, unknown>, kid = (input: unknown) => Promise.resolve(input)) {
  const failures: UnobservedFailure[] = [];
  const outcomes = await live(code, async (_, clock, entities) => {
    entities.host(Kids, kid);
    const outcomes: unknown[] = [];
    for (const [key, input] of Object.entries(inputs)) {
      await at(entities, key).start(input);
      await clock.advance(HOUR);
      const { kind, error } = await at(entities, key).status();
      outcomes.push(kind === "done" ? await at(entities, key).result() : `${kind}: ${error}`);
    }
    await clock.advance(DAY);
    return outcomes;
  }, { failures });
  return { outcomes, reports: failures.map(({ error }) => (error as Error).message) };
}

test("a second call of one key holds the workflow, even in a loop that catches errors", async () => {
  const { outcomes } = await runAll(async (_, { call }) => {
    for (let tries = 0; tries < 2; tries++) await call(Kids, "k", 1).catch(String);
  }, { a: 1 });
  assertMatch(`${outcomes}`, /^held: its code calls \/kid\/k a second time/);
});

test("reusing a child's key is rejected by call() after again(), and reported by start()", async () => {
  const called = await runAll(async (_, { call, again }) => (await call(Kids, "k", 1), again(0)), { a: 1 });
  assertMatch(`${called.outcomes}`, /^undone: Cannot call \/kid\/k: the same workflow has used that key before/);
  const started = await runAll(async (_, { start }) => [await start(Kids, "k", 1), await start(Kids, "k", 1)], {
    a: 1,
  });
  assertMatch(`${started.reports}`, /^The workflow does not run again for \/job\/a: the same workflow/);
});

test("call() rejects a key that any workflow started with different input, and reports a stale result", async () => {
  const code: Code = async (input, { start, call }) => (await start(Kids, "k", input), call(Kids, "k", input));
  const { outcomes, reports } = await runAll(code, { a: "ada", b: "bob", c: "ada" });
  assertEquals(outcomes, [
    "ada",
    "undone: Cannot call /kid/k: that key was started with other input before; use a new key",
    "ada",
  ]);
  assertEquals(reports.map((text) => text.match(/other input|had ended before/)?.[0]), [
    ...["other input", "other input"],
    ...["had ended before", "had ended before"],
  ]);
});

test("only one call() of a shared child may have an undo", async () => {
  let refunds = 0;
  const { outcomes } = await runAll(async (_, { call }) => {
    await call(Kids, "k", 1, { undo: () => refunds++ });
    throw new Rejection("No");
  }, { a: 1, b: 1 });
  assertEquals(refunds, 1);
  assertMatch(`${outcomes[1]}`, /another call of that key has an undo/);
});

test("a tell to a workflow that never begins is reported", async () => {
  const { reports } = await runAll((_, { tell }) => tell(Jobs, "typo", { type: "note", text: "" }), { a: 1 });
  assertMatch(`${reports}`, /^The tell "note" failed, .*not started within a day$/);
});
