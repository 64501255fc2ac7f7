/**
 * The gate: everything that a change must pass, in one command, `deno task test`.
 *
 * It goes on after a failure, so that one run shows everything there is to put right. Two steps run at a time, and
 * then the tests, in parallel. The last line it prints is `N passed, N failed`: every test counts as one,
 * every other step as one.
 *
 * @module
 */

import { exampleProblems } from "./doc_examples.ts";
import { checkTogether } from "./joint_config.ts";
import { type Result, runDeno } from "./run_deno.ts";
import { benchModules, declaringModule, testModules } from "./shared_isolates.ts";
import { snippetModule } from "./snippets.ts";
import { countTests, permissionSkips, type Tally } from "./tally.ts";

/** What the tests may do: talk over loopback, read the repository, write to temporary folders, and run the examples. */
const TEST_PERMISSIONS = ["--allow-net", "--allow-read", "--allow-write", "--allow-run"];

const UNDECLARED = "A test file gets permissions only if it calls needs() of tests/support/permissions.ts, and must " +
  "not use them while it loads";

/** One step: a `deno` command, and how to judge what it printed when its exit code alone does not tell. */
interface Step {
  readonly name: string;
  readonly args: readonly string[];
  /** Paths that are passed in place of a folder in `args`, with the same tests in fewer modules. */
  readonly modules?: Readonly<Record<string, readonly string[]>>;
  /** Problems that the command itself does not notice. */
  readonly inspect?: (output: string) => string[];
  /** Whether the tests that the command ran are counted, rather than the step. */
  readonly countsTests?: boolean;
  /** Whether it runs with V8's optimizer, as the programs of users do. */
  readonly isOptimized?: boolean;
}

const config = JSON.parse(await Deno.readTextFile("deno.json"));
const entries = Object.values<string>(config.exports);
const documented = ["README.md", "examples/guide/", "mod.ts", "src/", "remote/", "cluster/"];
const directory = await Deno.makeTempDir();
const snippets = await snippetModule(directory, documented);

const steps: readonly Step[] = [
  { name: "format", args: ["fmt", "--check"] },
  { name: "lint", args: ["lint"] },
  { name: "types", args: ["check", "--config=deno.json", ".", snippets] },
  {
    name: "snippets",
    args: [
      "test",
      "--no-check",
      "--config=deno.json",
      "--allow-net",
      "--allow-read=data",
      "--allow-write=data",
      snippets,
    ],
    countsTests: true,
  },
  // The filter matches no test: what is checked is that files which skip their tests can be loaded.
  {
    name: "tests load without permissions",
    args: ["test", "--no-check", "--config=deno.json", "--filter=/^$/", "tests/"],
    modules: { "tests/": [await declaringModule(directory, config.exclude)] },
  },
  { name: "types without Deno", args: ["task", "check:web"] },
  // The tool looks at its environment; it reads the schema and nothing is written.
  {
    name: "generated code",
    args: ["run", "--no-lock", "--allow-read", "--allow-env", "--allow-sys", ".tools/generate/proto.ts", "--check"],
  },
  { name: "generated page", args: ["run", "--allow-read", ".tools/generate/page.ts", "--check"] },
  { name: "generated worker", args: ["run", "--allow-read", ".tools/generate/worker.ts", "--check"] },
  // It runs in a browser, so it is checked with the types of one.
  {
    name: "page, types",
    args: ["check", "--quiet", "--config", "cluster/observer/page/deno.json", "cluster/observer/page/script/main.js"],
  },
  {
    name: "page, lint",
    args: ["lint", "--quiet", "--config", "cluster/observer/page/deno.json", "cluster/observer/page/"],
  },
  // What runs them needs a browser, and is a task of its own: `deno task test:browser`.
  {
    name: "browser tests and web demo, types",
    args: await checkTogether(directory, ["tests/browser/", "examples/web/"]),
  },
  { name: "size of the client", args: ["run", "--allow-run", "tests/gate/client_size.ts"] },
  { name: "doc comments", args: ["doc", "--lint", ...entries] },
  { name: "doc examples", args: ["doc", "--json", ...entries], inspect: exampleProblems },
  // The step "types" has checked these files, with `isolatedDeclarations`.
  { name: "publish, dry run", args: ["publish", "--dry-run", "--allow-dirty", "--no-check"] },
  // They need Linux, and tools of Debian; where there are none, the line says so.
  { name: "several hosts", args: ["run", "--allow-run", "--allow-sys=uid", "tests/hosts/main.ts"], countsTests: true },
  // They have a configuration and a lock of their own, so that nobody else downloads what they need.
  {
    name: "PostgreSQL and properties, types",
    args: await checkTogether(directory, ["tests/postgres/", "tests/properties/"]),
  },
  {
    name: "properties",
    args: ["test", "--no-check", "--config", "tests/properties/deno.json", "tests/properties/"],
    countsTests: true,
  },
  // They download clients of PostgreSQL, and need a server that is installed or named by `DATABASE_URL`.
  {
    name: "PostgreSQL",
    args: ["run", "--quiet", "--allow-all", "--config", "tests/postgres/deno.json", "tests/postgres/main.ts"],
    countsTests: true,
  },
  // It needs npm, and downloads Node.js from there. All of it is `deno task test:runtimes`.
  {
    name: "npm, dry run, and Node.js",
    args: ["test", "--no-check", "--allow-all", "tests/runtimes/main.ts", "--", "--short"],
    countsTests: true,
  },
  {
    name: "benchmarks, a short run",
    args: [
      "bench",
      "--config=deno.json",
      "--no-check",
      "--v8-flags=--expose-gc",
      "--allow-net",
      "--allow-run",
      "--allow-read",
      "--allow-write",
      "bench/",
      "--",
      "--smoke",
    ],
    modules: { "bench/": await benchModules(directory) },
  },
  { name: "growth, a short run", args: ["run", "bench/growth.ts", "--smoke"] },
  {
    name: "growth of a store, a short run",
    args: ["run", "--allow-read", "--allow-write", "bench/durable_growth.ts", "--smoke"],
  },
  // The peers have a configuration and a lock of their own, so that nobody else downloads them.
  {
    name: "peers and Savina, types",
    args: ["check", "--quiet", "--config", "bench/peers/deno.json", "bench/peers/", "bench/savina/"],
  },
  { name: "peers, a short run", args: ["run", "--quiet", "--allow-run", "bench/peers/main.ts", "--smoke"] },
  { name: "Savina, a short run", args: ["task", "bench:savina", "--smoke"] },
];

/** It has the machine to itself, because some tests run programs that wait for each other in real time. */
const allTests: Step = {
  name: "tests",
  args: ["test", "--no-check", "--config=deno.json", "--parallel", ...TEST_PERMISSIONS, "tests/"],
  modules: { "tests/": await testModules(directory, config.exclude) },
  countsTests: true,
  isOptimized: true,
};

/** How many steps run at a time, at most. */
const STEPS_MAX = 2;

/** Runs one step, prints what came of it, and returns what it counts for. */
async function perform(step: Step): Promise<Tally> {
  const start = performance.now();
  const result = await runDeno(step.args.flatMap((arg) => step.modules?.[arg] ?? arg), step.isOptimized);
  const skipped = result.success ? /^skipped: .*/m.exec(result.output)?.[0] : undefined;
  if (skipped !== undefined) {
    console.log(`${step.name}: ${skipped}`);
    return { passed: 0, failed: 0 };
  }
  const problems = judge(step, result);
  const seconds = ((performance.now() - start) / 1000).toFixed(1);
  const tests = step.countsTests ? countTests(result.output) : undefined;
  const tally = settle(tests, problems.length === 0);
  const detail = tests === undefined ? "" : `${tally.passed} passed, ${tally.failed} failed, `;
  console.log(`${step.name}: ${tally.failed === 0 ? "ok" : "FAILED"} (${detail}${seconds} s)`);
  if (problems.length > 0) {
    // What a successful command printed is no help in finding what else was wrong, and may be long.
    if (!result.success) console.log(indent(withoutPassed(result.output)));
    console.log(indent(problems.join("\n")));
    console.log(indent(`To run this step alone: deno ${step.args.join(" ")}`));
  }
  return tally;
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

/** Leaves out the tests that passed, between which the others would be hard to find. */
function withoutPassed(output: string): string {
  return output.replaceAll(/^.* \.\.\. ok \([^)]*\)\n/gm, "");
}

function indent(text: string): string {
  return text.trimEnd().replaceAll(/^(?=.)/gm, "    ");
}

const total = { passed: 0, failed: 0 };
const failures: string[] = [];

async function count(step: Step): Promise<void> {
  const { passed, failed } = await perform(step);
  total.passed += passed;
  total.failed += failed;
  if (failed > 0) failures.push(step.name);
}

console.log(`${steps.length + 1} steps; they take some minutes, the tests most of it`);
const running = new Set<Promise<void>>();
for (const step of steps) {
  while (running.size >= STEPS_MAX) await Promise.race(running);
  const counted = count(step).finally(() => running.delete(counted));
  running.add(counted);
}
await Promise.all(running);
console.log(`${allTests.name}: running`);
await count(allTests);
// After a failure the generated modules stay, because the printed commands name them.
if (failures.length > 0) console.log(`\nFailed: ${failures.join("; ")}`);
else await Deno.remove(directory, { recursive: true });
console.log(`${total.passed} passed, ${total.failed} failed`);
if (total.failed > 0) Deno.exit(1);
