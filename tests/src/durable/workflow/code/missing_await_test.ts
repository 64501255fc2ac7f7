import { assertEquals } from "@std/assert";
import { Rejection } from "../../../../../mod.ts";
import { ManualClock } from "../../../../../src/testing/mod.ts";
import { test } from "../../../../support/pure.ts";
import { type Code, delay, live, outcomeOf } from "../jobs.ts";

const refuse = (): never => {
  throw new Rejection("No");
};
const nothing = () => {};

test("a missing await holds the workflow if a refusal or a step would be lost", async () => {
  const remedy = "(await it, or host the kind with { strict: true })";
  const codes: [Code, string][] = [
    [
      (_, { step }) => (step("ship", refuse), Promise.resolve(1)),
      `held: its code does not await the step "ship", which was refused ${remedy}: No`,
    ],
    [
      (_, { step, again }) => (step("ship", refuse), again(1)),
      `held: its code does not await the step "ship", which was refused ${remedy}: No`,
    ],
    [async (_, { step, sleep }) => {
      step("a", nothing).then(() => JSON.parse("null").field);
      await sleep(1);
    }, "held: a part of its code that nothing awaits has failed: Cannot read properties of null (reading 'field')"],
    [
      (_, { step, sleep }) => (sleep(1).then(() => step("mail", nothing)), Promise.resolve(1)),
      `held: its code has ended without awaiting the part that sleeps before the step "mail" ${remedy}`,
    ],
    [(_, { step }) => (step("ship", refuse).catch(nothing), Promise.resolve(1)), "done: 1"],
    [
      (_, { step, sleep }) => Promise.race([step("a", () => 1), sleep(1e9).then(() => step("late", refuse))]),
      "done: 1",
    ],
    [(_, { sleep, receive }) => (receive("note"), sleep(1e9).then(nothing), Promise.resolve(1)), "done: 1"],
  ];
  for (const [code, outcome] of codes) assertEquals(await outcomeOf(code), outcome);
});

test("result() waits for the steps of a branch that nothing awaits, and cancel() undoes a workflow that they hold", async () => {
  const world: string[] = [];
  const clock = new ManualClock();
  await live((_, { step }) => {
    ["pen", "ink"].forEach(async (item) => {
      await step("charge", () => void world.push(`+${item}`), { undo: () => world.push(`-${item}`) });
      await step("ship", () => delay(clock, 1_000).then(item === "ink" ? refuse : nothing));
    });
    return Promise.resolve("shipped");
  }, async (job) => {
    await job.start(1);
    const result = job.result().catch(String);
    await clock.advance(2_000);
    assertEquals([(await job.status()).kind, await job.cancel("Called off")], ["held", true]);
    assertEquals([await result, world], ["Rejection: Called off", ["+pen", "+ink", "-ink", "-pen"]]);
  }, { clock });
});
