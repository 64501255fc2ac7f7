/**
 * Combines files of tests and benchmarks into few modules. Deno starts an isolate for each module, which takes about
 * 0.3 s with the library loaded: longer than most files need for their tests.
 *
 * @module
 */

import type { SourceFile } from "../lint/shape.ts";
import { readSources, ROOT } from "../lint/source_tree.ts";
import { HEAVY, partOf, type TestPart } from "./test_lists.ts";

/**
 * The suites, whose test files share an isolate, by folder. The first match counts. In the gate, the other tests
 * share one isolate for each folder.
 */
const SUITES = Object.entries({
  "tests/src/workflow/queue/": "queues",
  "tests/src/workflow/": "workflows",
  "tests/src/sharding/": "sharding",
  "tests/src/durable/leases/": "sharding",
  "tests/src/durable/ownership/": "sharding",
  "tests/src/durable/work_stealing/": "sharding",
  "tests/src/durable/": "durable",
  "tests/src/store/": "stores",
  "tests/src/keyed/": "durable",
  "tests/src/entities/": "durable",
  "tests/src/testing/": "testing",
  "tests/src/values/": "values",
  "tests/src/web/": "web",
  "tests/src/observer/": "observer",
  "tests/src/cli/": "tools",
  "tests/src/telemetry/": "tools",
  "tests/src/actor/": "actors",
  "tests/src/base/": "actors",
  "tests/remote/": "remote",
  "tests/cluster/": "cluster",
  "tests/sim/": "simulations",
});

/** A file that begins with this keeps its own isolate, because it measures the heap or changes global state. */
const OWN_ISOLATE = "// Needs its own isolate:";

/** How a file says that it needs permissions; see `tests/support/permissions.ts`. */
const DECLARATION = /\b(?:needs|mayBench)\("/;

interface ModuleOptions {
  readonly directory: string;
  readonly part: TestPart;
  readonly excluded: readonly string[];
}

/**
 * Returns modules that run each test of a part once, except in `excluded`, and writes them to `directory`. Deno starts
 * the modules of one folder in the order of its arguments, so the long ones come first.
 */
export async function testModules({ directory, part, excluded }: ModuleOptions): Promise<string[]> {
  const files = (await testFiles(excluded)).filter(({ path }) => partOf(path) === part);
  return await suiteModules(directory, files);
}

/** Like {@linkcode testModules}, for the quick files that call `heavyTest`. */
export async function mixedModules(directory: string, excluded: readonly string[]): Promise<string[]> {
  const files = (await testFiles(excluded))
    .filter(({ path, text }) => partOf(path) === "quick" && /\bheavyTest\(/.test(text));
  await Deno.mkdir(`${directory}/mixed`);
  return await suiteModules(`${directory}/mixed`, files);
}

async function suiteModules(directory: string, files: readonly SourceFile[]): Promise<string[]> {
  const groups = Map.groupBy(files, (file) => {
    return suiteOf(file) ?? (file.text.startsWith(OWN_ISOLATE) ? file.path : file.path.replace(/[^/]+$/, ""));
  });
  const ordered = [...groups].sort(([, a], [, b]) => rankOf(a) - rankOf(b) || b.length - a.length);
  return (await Promise.all(ordered.map(([name, group]) => byPermissions(directory, name, group)))).flat();
}

/** The place of a group's first file in the list of the heavy ones. Other groups come after all of those. */
function rankOf(group: readonly SourceFile[]): number {
  const rank = HEAVY.findIndex((start) => group.some(({ path }) => path.startsWith(start)));
  return rank === -1 ? HEAVY.length : rank;
}

/** The paths of the test files by suite, for plain `deno test`. Those that are in none form the suite "others". */
export async function testSuites(excluded: readonly string[]): Promise<Map<string, string[]>> {
  const groups = Map.groupBy(await testFiles(excluded), (file) => {
    const own = file.text.startsWith(OWN_ISOLATE) ? `_${stemOf(file.path, "tests/")}` : "";
    const suite = suiteOf(file) ?? `others${own}`;
    return DECLARATION.test(file.text) ? `${suite}_io` : suite;
  });
  return new Map(groups.entries().map(([name, files]) => [name, files.map(({ path }) => path)]));
}

/** Like {@linkcode testModules}, but spreads the tests of one folder over `count` modules. */
export async function modulesOf(folder: string, count: number, options: ModuleOptions): Promise<string[]> {
  const { directory, part, excluded } = options;
  const paths = (await testFiles(excluded)).map(({ path }) => path)
    .filter((path) => path.startsWith(folder) && partOf(path) === part);
  const groups = Map.groupBy(paths, (_, at) => at % count);
  return await Promise.all(groups.entries().map(([at, group]) => combine(`${directory}/part_${at}.ts`, group)));
}

/** Writes modules with the benchmarks of plain `deno bench` to `directory`, and returns their paths. */
export async function benchModules(directory: string): Promise<string[]> {
  // The benchmarks on PostgreSQL need a server, and have a configuration of their own.
  const files = (await readSources("_bench.ts"))
    .filter(({ path }) => isIn(path, ["bench/"]) && !isIn(path, ["bench/postgres/"]));
  return await byPermissions(directory, "bench/", files);
}

/** Writes a module with the test files that need permissions to `directory`, and returns its path. */
export async function declaringModule(directory: string, excluded: readonly string[]): Promise<string> {
  const files = (await testFiles(excluded)).filter(({ text }) => DECLARATION.test(text));
  return await combine(`${directory}/declaring.ts`, files.map(({ path }) => path));
}

function suiteOf({ path, text }: SourceFile): string | undefined {
  const [folder, suite] = SUITES.find(([folder]) => path.startsWith(folder)) ?? [];
  if (folder === undefined || !text.startsWith(OWN_ISOLATE)) return suite;
  return `${suite}_${stemOf(path, folder)}`;
}

function stemOf(path: string, folder: string): string {
  return path.slice(folder.length, -"_test.ts".length).replaceAll("/", "_");
}

async function testFiles(excluded: readonly string[]): Promise<SourceFile[]> {
  return (await readSources("_test.ts")).filter(({ path }) => isIn(path, ["tests/"]) && !isIn(path, excluded));
}

/** Files that declare no permissions get none, so that they fail here if they would fail in plain `deno test`. */
async function byPermissions(directory: string, name: string, files: readonly SourceFile[]): Promise<string[]> {
  const stem = `${directory}/${name.replaceAll(/\W/g, "_")}`;
  const groups = Map.groupBy(files, ({ text }) => DECLARATION.test(text));
  return await Promise.all(
    groups.entries().map(([declares, group]) => {
      const paths = group.map(({ path }) => path);
      return declares ? combine(`${stem}.ts`, paths) : combine(`${stem}.bare.ts`, [".tools/gate/revoke.ts", ...paths]);
    }),
  );
}

async function combine(module: string, paths: readonly string[]): Promise<string> {
  await Deno.writeTextFile(module, paths.map((path) => `import "${new URL(path, ROOT)}";\n`).join(""));
  return module;
}

function isIn(path: string, folders: readonly string[]): boolean {
  return folders.some((folder) => path.startsWith(folder));
}
