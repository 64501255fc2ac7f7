import { assertEquals } from "@std/assert";
import { interceptedStore } from "../../../src/testing/intercepted_store.ts";
import { checkHistories } from "../../../src/testing/spi.ts";
import { test } from "../../support/pure.ts";
import { at, type Code, Jobs, live, newWorld } from "../workflow/jobs.ts";

const fail = (text: string): never => {
  throw new Error(text);
};

test("checkHistories names the workflows that new code would hold, runs no step, and writes nothing", async () => {
  const world = newWorld();
  let runs = 0;
  const code = (first: string, isBuggy = false): Code => async (input, { step, receive }) => {
    if (input !== "new") await step(first, () => runs++);
    if (input === "done") return;
    if (input === "bug" && isBuggy) fail("A bug");
    await receive("note");
    await step("last", () => runs++);
  };
  await live(code("a", true), async (_, clock, entities) => {
    for (const key of ["bug", "done", "new", "waits"]) await at(entities, key).start(key);
    await clock.advance(1);
  }, world);
  const calls = new Set<string>();
  const store = interceptedStore(world.store, {
    commit: () => fail("It writes"),
    call: (call, method) => (calls.add(method), call()),
  });
  const check = async (code: Code, options = {}) =>
    (await checkHistories(store, Jobs, code, options)).map(({ key, error }) => `${key}: ${error.slice(0, 28)}`);
  assertEquals(await check(code("a")), []);
  assertEquals(await check(code("a", true)), ["bug: its code has failed: A bug"]);
  assertEquals(await check(code("b")), ['bug: its code asks for "b", where', 'waits: its code asks for "b", where']);
  assertEquals(await check(code("b"), { version: "2", older: { 0: code("a") } }), []);
  assertEquals((await check(code("a"), { version: "2" })).length, 3);
  assertEquals([runs, [...calls].sort()], [3, ["journals", "keys", "load"]]);
});
