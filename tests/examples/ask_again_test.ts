// The retries of the page on clusters.

import { assert, assertEquals, assertLess, assertRejects, assertStrictEquals } from "@std/assert";
import { retry, RetryError } from "@std/async";
import { needs } from "../support/permissions.ts";
import { FakeTime } from "../support/std_testing.ts";
import { blockOf, type RecipeContext, recipeTest } from "./recipes.ts";

needs("read");

const UNDELIVERED = Object.assign(new Error("No such actor"), { outcome: "not-delivered" });

/** Runs the recipe to its end in virtual time. `ask` gets the milliseconds since the first attempt. */
async function play(
  { run }: RecipeContext,
  ask: (ms: number) => Promise<unknown>,
  attempts?: number,
): Promise<unknown> {
  const askAgain = await run(await blockOf("actors/clusters", "askAgain"), "askAgain", {
    retry,
    RetryError,
    MessageError: Error,
  });
  using time = new FakeTime(0);
  const result = askAgain(() => ask(Date.now()), attempts);
  let isSettled = false;
  const settled = Promise.allSettled([result]).then(() => isSettled = true);
  while (!isSettled) await time.tickAsync(1_000);
  await settled;
  return await result;
}

recipeTest("askAgain() waits for seconds at most, however many attempts it gets", async (test) => {
  const times: number[] = [];
  function ask(ms: number): Promise<never> {
    times.push(ms);
    return Promise.reject(UNDELIVERED);
  }
  const error = await assertRejects(() => play(test, ask, 30));
  assertEquals({ error, attempts: times.length }, { error: UNDELIVERED, attempts: 30 });
  assertLess(Math.max(...times.slice(1).map((ms, index) => ms - times[index]!)), 10_000);
});

recipeTest("askAgain() outlasts a node that takes 8 s to restart", async (test) => {
  assert(await play(test, (ms) => ms < 8_000 ? Promise.reject(UNDELIVERED) : Promise.resolve(true)));
});

recipeTest("askAgain() does not repeat an ask that may have been handled", async (test) => {
  const error = Object.assign(new Error("The connection was lost"), { outcome: "unknown" });
  assertStrictEquals(await assertRejects(() => play(test, () => Promise.reject(error))), error);
});
