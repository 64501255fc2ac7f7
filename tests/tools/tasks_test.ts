import { assertEquals, assertStringIncludes } from "@std/assert";
import { BENCHMARKS } from "../../.tools/tasks/benchmarks.ts";
import { GENERATORS } from "../../.tools/tasks/generate.ts";
import { SLOW_TESTS } from "../../.tools/tasks/slow_tests.ts";
import { SOAKS } from "../../.tools/tasks/soak.ts";
import { needs } from "../support/permissions.ts";
import { runProgram } from "../support/program.ts";
import { isThere, readSources } from "../../.tools/lint/source_tree.ts";
import { HEAVY, LONG, LONG_POSTGRES } from "../../.tools/gate/test_lists.ts";

needs("read", "run");

Deno.test("every file that a task's subcommand refers to exists", () => {
  const choices = [BENCHMARKS, GENERATORS, SLOW_TESTS, SOAKS].flatMap((task) => Object.values(task));
  const words = choices.flatMap(({ commands }) => commands).flatMap((command) => command.split(" "));
  assertEquals(words.filter((word) => !word.startsWith("-") && word.includes("/") && !isThere(word)), []);
});

Deno.test("a task lists its subcommands for a missing or unknown one, and forwards arguments to a valid one", async () => {
  const run = (...args: string[]) => runProgram("--allow-run", ".tools/tasks/main.ts", ...args);
  for (const args of [["soak"], ["soak", "constructor"]]) {
    const { code, stderr } = await run(...args);
    assertEquals(code, 2);
    assertStringIncludes(stderr, "\n  cluster ");
  }
  const { code, stderr } = await run("bench", "guard", "main", "--rounds=none");
  assertEquals(code, 2);
  assertStringIncludes(stderr, "Usage: deno task bench guard COMMIT");
});

Deno.test("every entry in the list of heavy tests matches a test file", async () => {
  const files = await readSources("_test.ts");
  assertEquals(HEAVY.filter((start) => !files.some(({ path }) => path.startsWith(start))), []);
});

Deno.test("every entry in the lists of long tests matches a test file that is not listed as heavy", async () => {
  const files = await readSources("_test.ts");
  const long = [...LONG, ...LONG_POSTGRES];
  assertEquals(long.filter((start) => !files.some(({ path }) => path.startsWith(start))), []);
  assertEquals(long.filter((start) => HEAVY.some((heavy) => heavy.startsWith(start))), []);
});
