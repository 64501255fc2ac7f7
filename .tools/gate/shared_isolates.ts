/**
 * Combines files of tests and benchmarks into few modules. Deno starts an isolate for each module, which takes about
 * 0.3 s with the library loaded: longer than most files need for their tests.
 *
 * @module
 */

import type { SourceFile } from "../lint/shape.ts";
import { readSources, ROOT } from "../lint/source_tree.ts";

/** The test files of each folder in these share an isolate. The other tests mostly wait for processes. */
const SHARED = ["tests/src/", "tests/remote/", "tests/cluster/", "tests/sim/"];

/** The folder of a file. Those below `tests/src/durable/actor/` and the like are small, and count as their parent. */
const FOLDER = /^(?:[^/]+\/){1,4}/;

/** A file that begins with this keeps its own isolate, because it measures the heap or changes global state. */
const OWN_ISOLATE = "// Needs its own isolate:";

/** How a file says that it needs permissions; see `tests/support/permissions.ts`. */
const DECLARATION = /\b(?:needs|mayBench)\("/;

interface ModuleOptions {
  readonly directory: string;
  readonly count: number;
  readonly excluded: readonly string[];
}

/** Returns modules that run every test of `tests/` once, except in `excluded`. They are written to `directory`. */
export async function testModules(directory: string, excluded: readonly string[]): Promise<string[]> {
  const groups = Map.groupBy(
    await testFiles(excluded),
    ({ path, text }) => isIn(path, SHARED) && !text.startsWith(OWN_ISOLATE) ? FOLDER.exec(path)![0] : path,
  );
  return (await Promise.all(groups.entries().map(([name, group]) => byPermissions(directory, name, group)))).flat();
}

/** Returns `count` modules that run every test of `folder` once, except in `excluded`. Writes them to `directory`. */
export async function modulesOf(folder: string, options: ModuleOptions): Promise<string[]> {
  const { directory, count, excluded } = options;
  const paths = (await testFiles(excluded)).map(({ path }) => path).filter((path) => isIn(path, [folder]));
  const groups = Map.groupBy(paths, (_, at) => at % count);
  return await Promise.all(groups.entries().map(([at, group]) => combine(`${directory}/part_${at}.ts`, group)));
}

/** Writes modules with the benchmarks of plain `deno bench` to `directory`, and returns their paths. */
export async function benchModules(directory: string): Promise<string[]> {
  const files = (await readSources("_bench.ts")).filter(({ path }) => /^bench\/[^/]+$/.test(path));
  return await byPermissions(directory, "bench/", files);
}

/** Writes a module with the test files that need permissions to `directory`, and returns its path. */
export async function declaringModule(directory: string, excluded: readonly string[]): Promise<string> {
  const files = (await testFiles(excluded)).filter(({ text }) => DECLARATION.test(text));
  return await combine(`${directory}/declaring.ts`, files.map(({ path }) => path));
}

async function testFiles(excluded: readonly string[]): Promise<SourceFile[]> {
  return (await readSources("_test.ts")).filter(({ path }) => isIn(path, ["tests/"]) && !isIn(path, excluded));
}

/** Files that declare no permissions get none, so that they fail here if they would fail in plain `deno test`. */
async function byPermissions(directory: string, name: string, files: readonly SourceFile[]): Promise<string[]> {
  // Deno starts modules in the order of their names, and one with many files must not be the last.
  const stem = `${directory}/${999 - files.length}_${name.replaceAll(/\W/g, "_")}`;
  const groups = Map.groupBy(files, ({ text }) => DECLARATION.test(text));
  return await Promise.all(
    groups.entries().map(([declares, group]) => {
      const paths = group.map(({ path }) => path);
      return declares ? combine(`${stem}.ts`, paths) : combine(`${stem}.bare.ts`, [".tools/gate/revoke.ts", ...paths]);
    }),
  );
}

async function combine(module: string, paths: readonly string[]): Promise<string> {
  if (paths.length === 1) return paths[0]!;
  await Deno.writeTextFile(module, paths.map((path) => `import "${new URL(path, ROOT)}";\n`).join(""));
  return module;
}

function isIn(path: string, folders: readonly string[]): boolean {
  return folders.some((folder) => path.startsWith(folder));
}
