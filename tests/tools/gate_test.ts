import { assertEquals } from "@std/assert";
import { exampleProblems } from "../../.tools/gate/doc_examples.ts";
import { snippetsOf } from "../../.tools/gate/snippets.ts";
import { countTests, failedTests, failureReport, permissionSkips, resultOf } from "../../.tools/gate/tally.ts";

Deno.test("countTests() reads the last summary of deno test", () => {
  assertEquals(countTests("ok | 3 passed | 0 failed (5ms)\n"), { passed: 3, failed: 0 });
  assertEquals(countTests("FAILED | 12 passed (4 steps) | 2 failed (1 step) (1s)\n"), { passed: 12, failed: 2 });
  assertEquals(countTests("ok | 1 passed | 0 failed\n...\nok | 5 passed | 0 failed | 1 ignored"), {
    passed: 5,
    failed: 0,
  });
  assertEquals(countTests("error: Type checking failed."), { passed: 0, failed: 0 });
});

Deno.test("failedTests() names the tests that failed, also in a run that was cut short", () => {
  const failures = ["it adds => ./a_test.ts:3:6", "./b_test.ts (uncaught error)"];
  const running = "it adds ... FAILED (2ms)\nit is fine ... ok (1ms)\n";
  const end = `\n ERRORS \n\nerror: 1 => 2\n\n FAILURES \n\n${
    failures.join("\n")
  }\n\nFAILED | 1 passed | 2 failed (5ms)\n`;
  assertEquals(failedTests(running + end), failures);
  const slow = "'it waits' has been running for over (1m0s)\n";
  assertEquals(failedTests(running + slow + slow), ["it adds", "it waits (slow, or hangs)"]);
  assertEquals(failedTests("it is fine ... ok (1ms)\n\nok | 1 passed | 0 failed (5ms)\n"), []);
});

Deno.test("resultOf() reads the results of tests and steps, and uncaught errors, but no other output", () => {
  assertEquals(resultOf("./a.ts => it adds ... ok (8µs)"), { outcome: "ok", isStep: false });
  assertEquals(resultOf("./a.ts => it ... adds ... ok (1ms)"), { outcome: "ok", isStep: true });
  assertEquals(resultOf("  adds ... ignored (0ms)"), { outcome: "ignored", isStep: true });
  assertEquals(resultOf("it ... FAILED (due to 1 failed step) (3ms)"), { outcome: "FAILED", isStep: false });
  assertEquals(resultOf("Uncaught error from ./a.ts FAILED")?.outcome, "FAILED");
  assertEquals(resultOf("./a.ts => it adds ...----- output end -----"), undefined);
});

Deno.test("failureReport() leaves out the output of passed tests, also in a run that was cut short", () => {
  const passed = "------- output -------\nnoise\n----- output end -----\nit is fine ... ok (1ms)\n";
  assertEquals(failureReport(`${passed}\n ERRORS \nerror: 1 => 2\n FAILURES \nit adds\n`), "error: 1 => 2\n");
  assertEquals(failureReport(`${passed}Out of memory\n`), "Out of memory\n");
  assertEquals(failureReport("error: Type checking failed.\n"), "error: Type checking failed.\n");
});

Deno.test("permissionSkips() finds what was skipped for a permission, and nothing else that was ignored", () => {
  const skips = ["a port (needs --allow-net --allow-run) ... ignored", "Skipped for lack of permissions: 1 tests."];
  assertEquals(permissionSkips(`a ... ok (1ms)\nb ... ignored (0ms)\n${skips[0]} (0ms)\n${skips[1]}\n`), skips);
});

Deno.test("snippetsOf() finds the code blocks of pages and doc comments, except ignored ones", () => {
  const page = "```ts ignore\na\n```\n\n```sh\nb\n```\n\n```ts\nc\n  d\n```\n";
  assertEquals(snippetsOf({ path: "a.md", text: page }), [{ path: "a.md", line: 10, code: "c\n  d\n" }]);
  const comment = "  /**\n   * ```ts\n   * a\n   *\n   *   b\n   * ```\n   */\n";
  assertEquals(snippetsOf({ path: "a.ts", text: comment }), [{ path: "a.ts", line: 3, code: "a\n\n  b\n" }]);
});

Deno.test("exampleProblems() notices a class or function without an example that runs", () => {
  const location = { filename: "src/a.ts", line: 4 };
  const symbol = (name: string, kind: string, doc?: string): unknown => ({
    name,
    declarations: [{ kind, location, jsDoc: { doc: "Words.", tags: doc ? [{ kind: "example", doc }] : [] } }],
  });
  const symbols = [
    symbol("Shown", "class", "Usage\n```ts\nnew Shown();\n```"),
    symbol("Ignored", "class", "Usage\n```ts ignore\nnew Ignored();\n```"),
    symbol("bare", "function"),
    symbol("Shape", "interface"),
  ];
  const output = `Check mod.ts\n${JSON.stringify({ nodes: { "mod.ts": { symbols } } })}`;
  assertEquals(exampleProblems(output).map((problem) => problem.split(" ").slice(0, 2)), [
    ["src/a.ts:5", "Ignored"],
    ["src/a.ts:5", "bare"],
  ]);
});

Deno.test("exampleProblems() notices a method, or a member that is a function, without an example that runs", () => {
  const location = { filename: "src/a.ts", line: 4 };
  const member = (name: string, doc = "", more = {}) => ({ name, location, jsDoc: { doc }, ...more });
  const type = (name: string, def: object) => ({ name, declarations: [{ kind: "interface", location, def }] });
  const methods = [
    member("bare"),
    member("overloaded"),
    member("overloaded", "```ts\nref.overloaded();\n```"),
    member("ignored", "```ts ignore\nref.ignored();\n```"),
    member("onPostgres", "```ts ignore\nref.onPostgres(process.env.DATABASE_URL);\n```"),
    member("size", "", { kind: "getter" }),
    member("~internal"),
  ];
  const properties = [
    member("step", "", { tsType: { kind: "fnOrConstructor" } }),
    member("ask", "", { tsType: { kind: "typeRef", repr: "Ask" } }),
    member("key", "", { tsType: { kind: "keyword", repr: "string" } }),
  ];
  const symbols = [
    type("Ref", { methods, properties }),
    type("Ask", { callSignatures: [{}] }),
    type("RefOptions", { properties }),
  ];
  const missingIn = (entry: string) =>
    exampleProblems(JSON.stringify({ nodes: { [entry]: { symbols } } })).map((problem) => problem.split(" ")[1]);
  assertEquals(missingIn("file:///src/durable/mod.ts"), ["Ref.bare", "Ref.ignored", "Ref.step", "Ref.ask"]);
  assertEquals(missingIn("file:///remote/mod.ts"), []);
});
