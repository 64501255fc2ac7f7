/**
 * Runs a part of the gate, which is everything that a change must pass: `check` for `deno task check`, `test` for
 * `deno task test`, or `heavy` for `deno task test:slow heavy`. With `smoke` it runs the benchmarks briefly instead,
 * for `deno task bench:smoke`. `--verbose` prints the result of every test.
 *
 * It goes on after a failure, so that one run shows everything there is to put right. One step for each core runs at a
 * time. At the end it names each step and each test that has failed. Its last line is `N passed, N failed`: every test
 * counts as one, and so does every other step.
 *
 * @module
 */

import { Progress } from "./progress.ts";
import { type Result, runDeno } from "./run_deno.ts";
import { checkSteps, heavySteps, smokeSteps, type Step, testSteps } from "./steps.ts";
import { countTests, failedTests, failureReport, permissionSkips, resultOf, type Tally } from "./tally.ts";

const UNDECLARED = "A test file gets permissions only if it calls needs() of tests/support/permissions.ts, and must " +
  "not use them while it loads";

/** How many steps run at a time, at most. */
const STEPS_MAX = navigator.hardwareConcurrency;

/** What each argument runs. */
const TASKS = new Map([["check", checkSteps], ["test", testSteps], ["heavy", heavySteps], ["smoke", smokeSteps]]);

const stepsOf = TASKS.get(Deno.args[0] ?? "");
if (stepsOf === undefined) throw new TypeError(`The argument must be one of ${[...TASKS.keys()].join(", ")}`);
const isVerbose = Deno.args.includes("--verbose");
const directory = await Deno.makeTempDir();
const progress = new Progress();

/** The failed steps, each followed by its failed tests. */
const failures: string[] = [];

/** Runs one step, prints what came of it, and returns what it counts for. */
async function perform(step: Step): Promise<Tally> {
  if (step.needsShell && Deno.build.os === "windows") return skip(step, "it needs a POSIX shell");
  const start = performance.now();
  const args = step.args.flatMap((arg) => step.modules?.[arg] ?? arg);
  progress.steps.add(step.name);
  const result = await runDeno(args, (line) => follow(step, line));
  progress.steps.delete(step.name);
  const skipped = result.success ? /^skipped: (.*)/m.exec(result.output)?.[1] : undefined;
  if (skipped !== undefined) return skip(step, skipped);
  const skippedPart = /^skipped in part: .*/m.exec(result.output)?.[0];
  if (skippedPart !== undefined) progress.print(`${step.name}: ${skippedPart}`);
  const problems = judge(step, result);
  const seconds = ((performance.now() - start) / 1000).toFixed(1);
  const tests = step.countsTests ? countTests(result.output) : undefined;
  const tally = settle(tests, problems.length === 0);
  const detail = tests === undefined ? "" : `${tally.passed} passed, ${tally.failed} failed, `;
  progress.print(`${step.name}: ${tally.failed === 0 ? "ok" : "FAILED"} (${detail}${seconds} s)`);
  if (problems.length > 0) {
    failures.push(step.name, ...failedTests(result.output).map(indent));
    // What a successful command printed is no help in finding what else was wrong, and may be long.
    if (!result.success) progress.print(indent(failureReport(result.output)));
    progress.print(indent(problems.join("\n")));
    const log = `${directory}/${step.name.replaceAll(/\W+/g, "_")}.log`;
    await Deno.writeTextFile(log, result.output);
    progress.print(indent(`Its whole output is in ${log}`));
    progress.print(indent(`To run this step alone: deno ${step.args.join(" ")}`));
  }
  return tally;
}

/** Counts the test that a line of a running step reports, and prints a failure immediately. */
function follow(step: Step, line: string): void {
  const test = resultOf(line);
  if (test === undefined) return;
  if (!test.isStep && test.outcome !== "ignored") progress.count();
  if (test.outcome === "FAILED" || isVerbose) progress.print(`${step.name}: ${line.replace(/^\S+\.ts => /, "")}`);
}

function skip(step: Step, why: string): Tally {
  progress.print(`${step.name}: skipped: ${why}`);
  return { passed: 0, failed: 0 };
}

function judge(step: Step, { success, timedOut, output }: Result): string[] {
  if (timedOut) return ["The step took too long and was ended"];
  if (!success) return ["The command failed", ...output.includes("run again with the --allow-") ? [UNDECLARED] : []];
  return [...permissionSkips(output), ...step.inspect?.(output) ?? []];
}

/** A step that failed counts at least one failure, also when it died before it could count. */
function settle(tests: Tally | undefined, success: boolean): Tally {
  if (tests === undefined) return success ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 };
  return success ? tests : { passed: tests.passed, failed: Math.max(1, tests.failed) };
}

function indent(text: string): string {
  return text.trimEnd().replaceAll(/^(?=.)/gm, "    ");
}

const total = { passed: 0, failed: 0 };

async function count(step: Step): Promise<void> {
  const { passed, failed } = await perform(step);
  total.passed += passed;
  total.failed += failed;
}

const steps = await stepsOf(directory);
console.log(`${steps.length} steps; each is printed when it ends`);
const running = new Set<Promise<void>>();
for (const step of steps) {
  while (running.size >= STEPS_MAX) await Promise.race(running);
  const counted = count(step).finally(() => running.delete(counted));
  running.add(counted);
}
await Promise.all(running);
progress.stop();
// After a failure the generated modules and the logs stay, because the report names them.
if (failures.length > 0) console.log(`\nFailed:\n${indent(failures.join("\n"))}\n`);
else await Deno.remove(directory, { recursive: true });
console.log(`${total.passed} passed, ${total.failed} failed`);
if (total.failed > 0) Deno.exit(1);
