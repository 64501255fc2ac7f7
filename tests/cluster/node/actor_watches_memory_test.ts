import { assertEquals, assertLessOrEqual } from "@std/assert";
import { needs } from "../../support/permissions.ts";
import { runProgram } from "../../support/program.ts";

needs("read", "run");

// It takes a process of its own, so that no other test has a say in when finalizers run.
Deno.test("unreferenced cluster watch targets are garbage-collected", async () => {
  const ended = await runProgram("--v8-flags=--expose-gc", "tests/cluster/node/actor_watches_process.ts");
  assertEquals(ended.code, 0, ended.stderr);
  const { before, after, isKept } = JSON.parse(ended.stdout);
  assertEquals([before, isKept], [1_001, true]);
  assertLessOrEqual(after, 10);
});
