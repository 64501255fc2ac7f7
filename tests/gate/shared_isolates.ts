/**
 * Combines files of tests and benchmarks into few modules. Deno starts an isolate for each module, which takes about
 * 0.3 s with the library loaded: longer than most files need for their tests.
 *
 * @module
 */

import { readSources, ROOT } from "../tidy/source_tree.ts";

/** The test files of each folder in these share an isolate. The other tests mostly wait for processes. */
const SHARED = ["tests/src/", "tests/remote/", "tests/cluster/", "tests/sim/"];

/** A file that begins with this keeps its own isolate, because it measures the heap or changes global state. */
const OWN_ISOLATE = "// Needs its own isolate:";

/** Returns modules that run every test of `tests/` once, except in `excluded`. New ones are written to `directory`. */
export async function testModules(directory: string, excluded: readonly string[]): Promise<string[]> {
  const files = (await readSources("_test.ts")).filter(({ path }) => isIn(path, ["tests/"]) && !isIn(path, excluded));
  const groups = Map.groupBy(
    files,
    ({ path, text }) => isIn(path, SHARED) && !text.startsWith(OWN_ISOLATE) ? path.replace(/[^/]+$/, "") : path,
  );
  return await Promise.all(groups.entries().map(([name, group]) => combine(directory, name, group)));
}

/** Writes a module with all benchmarks to `directory`, and returns its path. */
export async function benchModule(directory: string): Promise<string> {
  const files = (await readSources("_bench.ts")).filter(({ path }) => isIn(path, ["bench/"]));
  return await combine(directory, "bench/", files);
}

async function combine(directory: string, name: string, files: readonly { readonly path: string }[]): Promise<string> {
  if (files.length === 1) return files[0]!.path;
  const module = `${directory}/${name.replaceAll("/", "_")}all.ts`;
  await Deno.writeTextFile(module, files.map(({ path }) => `import "${new URL(path, ROOT)}";\n`).join(""));
  return module;
}

function isIn(path: string, folders: readonly string[]): boolean {
  return folders.some((folder) => path.startsWith(folder));
}
