import { assertEquals, assertLessOrEqual } from "@std/assert";
import { needs } from "../../support/permissions.ts";
import { runProgram } from "../../support/program.ts";

needs("read", "run");

Deno.test("a living actor does not keep the nodes in memory that it was registered on", async () => {
  const ended = await runProgram("--v8-flags=--expose-gc", "tests/cluster/node/own_actors_process.ts");
  assertEquals(ended.code, 0, ended.stderr);
  assertLessOrEqual(Number(ended.stdout), 2);
});
