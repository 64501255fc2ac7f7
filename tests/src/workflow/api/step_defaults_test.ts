// The option `steps`: defaults for the steps of a kind, and the hook around their attempts.

import { AsyncLocalStorage } from "node:async_hooks";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { type StepDefaults, StepGivenUpError, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Counters, delay, hang, Jobs, live } from "../jobs.ts";

/** The result after an hour, or else the status and its error. */
function outcomeWith(steps: StepDefaults, code: Code, clock = new ManualClock()): Promise<unknown> {
  return live(code, async (job) => {
    await job.start(0);
    await clock.advance(3_600_000);
    const { kind, error } = await job.status();
    return kind === "done" ? await job.result() : `${kind}: ${error}`;
  }, { clock, options: { steps, strict: true } });
}

test("a kind's step defaults apply unless a step has its own options", async () => {
  const times = await outcomeWith({ tries: 2, timeout: 100, backoff: () => 10 }, async (_, { step }) => {
    const times = [];
    for (const own of [{}, { tries: 1 }, { timeout: 200 }, { backoff: () => 50 }]) {
      const from = Date.now();
      await step("a", hang, own).catch(String);
      times.push(Date.now() - from);
    }
    return times;
  });
  assertEquals(times, [210, 100, 410, 250]);
});

test("steps.around wraps steps and undos in its async context, and changes neither results nor failures", async () => {
  const [scope, seen] = [new AsyncLocalStorage<string>(), [] as unknown[]];
  const note = () => seen.push(scope.getStore());
  const around: StepDefaults["around"] = ({ workflow, key, step, isUndo, attempt }, run) =>
    scope.run(`${workflow}/${key} ${isUndo ? "undo " : ""}${step} ${attempt}`, run).then(String, String);
  const result = await outcomeWith({ tries: 2, around }, async (_, { step, race, sleep }) => {
    await race([() => step("loser", note, { undo: note }).then(() => sleep(9_000)), () => sleep(1_000)]);
    await step("bad", () => Promise.reject(note()), { undo: note }).catch(String);
    return await step("good", note);
  });
  const attempts = ["race.0/loser 1", "undo race.0/loser 1", "bad 1", "bad 2", "undo bad 1", "good 1"];
  assertEquals([result, seen], [6, attempts.map((attempt) => `job/a ${attempt}`)]);
});

test("a throwing steps.around fails the attempt, and one that skips the step or rejects its success holds the workflow", async () => {
  const code: Code = (_, { step }) => step("a", ({ attempt }) => attempt).catch(({ message }) => message);
  assertEquals(await outcomeWith({ around: ({ attempt }, run) => attempt < 2 ? JSON.parse("") : run() }, code), 2);
  assertEquals(await outcomeWith({ around: () => Promise.reject(new Rejection("no")) }, code), "no");
  const around: StepDefaults["around"] = (_, run) => run().then(() => Promise.reject(new Rejection("no")));
  assertStringIncludes(`${await outcomeWith({ around }, code)}`, 'held: steps.around has rejected "a"');
  assertStringIncludes(`${await outcomeWith({ around() {} }, code)}`, "held: steps.around has returned without");
});

test("steps.around holds the workflow if it calls run() twice, because messages would be duplicated", async () => {
  const totals: number[] = [];
  const code: Code = (_, { step }) =>
    step("a", async ({ at }) => {
      if (totals.push(await at(Counters, "c").send({ type: "add", n: 1 })) === 1) throw new Error("down");
    });
  const outcome = await outcomeWith({ around: (_, run) => run().catch(run).catch(String) }, code);
  assertEquals(totals, [1]);
  assertStringIncludes(`${outcome}`, 'held: steps.around has called run() twice for "a"');
});

test("steps.around cannot start the step after the attempt has timed out", async () => {
  const clock = new ManualClock();
  let runs = 0;
  const steps: StepDefaults = { tries: 1, timeout: 10, around: (_, run) => delay(clock, 20).then(run) };
  await outcomeWith(steps, (_, { step }) => step("a", () => runs++).catch(String), clock);
  assertEquals(runs, 0);
});

test("a step that saves before its effect runs at most once, wherever the process is killed", async () => {
  let posts = 0;
  const outcomes = new Set<unknown>();
  const around: StepDefaults["around"] = async ({ saved, save }, run) => {
    if (saved) throw new Error("interrupted");
    await save(true);
    await run();
  };
  const code: Code = (_, { step }) =>
    step("publish", () => ++posts).catch((error) => error instanceof StepGivenUpError);
  await killEverywhere({
    before: () => posts = 0,
    async run(entities) {
      entities.host(Jobs, code, { steps: { tries: 1, around } });
      await at(entities).start(0);
      outcomes.add(await at(entities).result());
      assert(posts <= 1);
    },
  });
  assertEquals(outcomes, new Set([1, true]));
});

test("host() throws for invalid step defaults", () =>
  live(hang, async (_job, clock, entities) => {
    const wrong: [unknown, string][] = [
      [3, "steps must be an object"],
      [{ attempts: 3 }, "use tries"],
      [{ tries: 0 }, "steps.tries"],
      [{ timeout: "1s" }, "steps.timeout"],
      [{ backoff: 1_000 }, "steps.backoff must be a function"],
      [{ around: [] }, "steps.around must be a function"],
    ];
    for (const [steps, text] of wrong) {
      assertThrows(() => entities.host(workflow("x"), hang, { steps: steps as never }), Error, text);
    }
    await clock.settle();
  }));
