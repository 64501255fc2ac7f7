/**
 * Finds the files of benchmarks in a checkout. An older commit has all of them directly in `bench/`, so a file is
 * known by its name, whichever folder it is in.
 *
 * @module
 */

/** The folders of `bench/` whose files `deno task bench` runs, besides the loose ones. */
const FOLDERS = ["actors", "durable", "network"];

/** The modules that the benchmarks of an older commit import from `bench/` instead of from `bench/support/`. */
const MOVED = ["compare.ts", "permissions.ts", "summary.ts"];

/** Maps the name of each `*_bench.ts` to its path from `bench/`. A file in a folder hides a loose one of its name. */
export function benchFilesIn(checkout: string): Map<string, string> {
  const folders = filesIn(checkout, "", "").filter((name) => FOLDERS.includes(name)).map((name) => `${name}/`);
  const paths = ["", ...folders].flatMap((folder) => filesIn(checkout, folder, "_bench.ts"));
  return new Map(paths.map((path) => [path.split("/").at(-1)!, path]));
}

/** The files of a folder of `bench/`, by their paths from there. */
export function filesIn(checkout: string, folder: string, ending: string): string[] {
  const paths = Array.from(Deno.readDirSync(`${checkout}/bench/${folder}`), ({ name }) => folder + name);
  return paths.filter((path) => path.endsWith(ending)).sort();
}

/** Makes the benchmarks of an older commit register with `support/compare.ts`, where `side.ts` looks for them. */
export async function forwardToSupport(checkout: string): Promise<void> {
  for (const name of MOVED) {
    await Deno.writeTextFile(`${checkout}/bench/${name}`, `export * from "./support/${name}";\n`);
  }
}
