import { assertEquals, assertStringIncludes } from "@std/assert";
import { check, checkProjected, checkTellOrder } from "./checker.ts";
import type { Operation, Result } from "./workload.ts";

const counter = { kind: "counter", key: "a" } as const;
const ADDED = { value: 101, version: 1, hasChanged: true };

function add(result: Result): Operation {
  return { ...counter, message: { type: "add", id: 1, amount: 1 }, startedAt: 10, endedAt: 20, result };
}

function read(startedAt: number, version: number, value = 100 + version): Operation {
  const result = { value, version, hasChanged: false };
  return { ...counter, message: { type: "read" }, startedAt, endedAt: startedAt + 1, result };
}

function problemsOf(history: Operation[], log: number[]): string {
  return check(history, [{ ...counter, contents: { value: 100 + log.length, log } }]).join();
}

Deno.test("the consistency checker accepts overlapping operations in any order, and unknown outcomes either way", () => {
  assertEquals(problemsOf([add(ADDED), read(12, 0), read(14, 1)], [1]), "");
  assertEquals(problemsOf([add("unknown"), read(30, 0)], [1]), "");
  assertEquals(problemsOf([add("unknown")], []), "");
});

Deno.test("the checker finds changes that are lost, doubled or denied, and reads that are stale or invented", () => {
  assertStringIncludes(problemsOf([add(ADDED)], []), "is lost");
  assertStringIncludes(problemsOf([add("unknown")], [1, 1]), "twice");
  assertStringIncludes(problemsOf([add("failed")], [1]), "reported as not done");
  assertStringIncludes(problemsOf([add(ADDED), read(30, 0)], [1]), "stale");
  assertStringIncludes(problemsOf([add(ADDED), read(12, 1), read(14, 0)], [1]), "stale");
  assertStringIncludes(problemsOf([add(ADDED), read(30, 1, 7)], [1]), "another history");
});

Deno.test("the checker finds money that has left one account and not reached the other", () => {
  const account = { kind: "account", key: "a" } as const;
  const message = { type: "transfer", id: 1, amount: 5, to: "b" } as const;
  const problems = check(
    [{ ...add("unknown"), ...account, message }],
    [{ ...account, contents: { value: 95, log: [1] } }, { ...account, key: "b", contents: { value: 100, log: [] } }],
  );
  assertEquals(problems, ["transfer 1 was only debited", "the accounts have 195, and had 200"]);
});

Deno.test("the checker finds a tell that has overtaken another", () => {
  const account = { kind: "account", key: "a" } as const;
  const history = [1, 2].map((id) => ({
    ...add("unknown"),
    ...account,
    message: { type: "transfer", id, amount: 5, to: "a" } as const,
  }));
  const problems = (log: number[]) => [...checkTellOrder(history, [{ ...account, contents: { value: 100, log } }])];
  assertEquals(
    [problems([1, 2, -1, -2]), problems([1, 2, -2, -1])],
    [[], ["transfer 2 was credited before the earlier 1"]],
  );
});

Deno.test("the checker finds events that a projection has missed, invented, swapped or cannot tell apart", () => {
  const finals = [{ ...counter, contents: { value: 102, log: [1, 2] } }];
  const problems = (ids: number[], uid?: string) =>
    [...checkProjected([ids.map((id) => ({ key: "a", id, uid: uid ?? `${id}` }))], finals, new Set())].join();
  assertEquals(problems([1, 2]), "");
  assertStringIncludes(problems([1]), "never projected");
  assertStringIncludes(problems([1, 2, 3]), "is not stored");
  assertStringIncludes(problems([2, 1]), "out of order");
  assertStringIncludes(problems([1, 2], "same"), "several events have the uid");
});
