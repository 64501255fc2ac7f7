// A ceiling for the cost of the most common work. It counts function calls, because a time would depend on the machine.

import { assert, assertEquals } from "@std/assert";
import { needs } from "../support/permissions.ts";
import { runProgram } from "../support/program.ts";

needs("run");

/**
 * A queued job's count varies by 3 % between runs, with how often the queue reads its lanes, and the others by 0.3 %.
 * Raise a ceiling only for a feature that is worth its cost to all.
 */
const CEILINGS = { "a workflow of three steps": 6_250, "a durable change": 300, "a queued job": 5_000 };

Deno.test("a workflow, a durable change and a queued job stay below their budgets of function calls", async () => {
  const { code, stdout, stderr } = await runProgram(
    "--allow-read",
    "--allow-write",
    "--allow-sys",
    "bench/durable/calls.ts",
  );
  assertEquals(code, 0, stderr);
  const counts = JSON.parse(stdout);
  for (const [workload, ceiling] of Object.entries(CEILINGS)) {
    const text = `${workload} makes ${counts[workload]} calls, and its ceiling is ${ceiling}`;
    assert(counts[workload] <= ceiling, `${text}: "deno task bench calls 20" lists the busiest functions`);
    assert(counts[workload] > ceiling * 0.8, `${text}: lower the ceiling, so that the gain stays`);
  }
});
