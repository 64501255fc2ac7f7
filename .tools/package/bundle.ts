/**
 * Joins the modules that `deno pack` wrote into one file for each entry point, and chunks for the code that they share.
 * Loading hundreds of small modules takes most of a program's start. The declarations stay where they are.
 *
 *     bundle.ts FOLDER ENTRY...
 *
 * Each entry is a path from the folder, and keeps that path.
 *
 * @module
 */

import { readdirSync, rmdirSync, rmSync } from "node:fs";
import { relative, resolve } from "node:path";
import { rollup } from "../rollup.ts";
import { plainCode } from "./plain_code.ts";

/** A chunk is named after the folder that most of its modules come from, so that a stack trace tells the layer. */
function chunkName(paths: readonly string[]): string {
  const layers = paths.map((path) => /^(?:src\/)?(\w+)/.exec(path)![1]!);
  const [largest] = [...Map.groupBy(layers, (layer) => layer)].sort(([, a], [, b]) => b.length - a.length);
  return largest?.[0] ?? "actor";
}

const [given, ...entries] = Deno.args;
const folder = resolve(given!);
const bundle = await rollup({
  input: Object.fromEntries(entries.map((path) => [path.replace(/\.js$/, ""), resolve(folder, path)])),
  external: (id: string, importer?: string, isResolved?: boolean) =>
    importer !== undefined && !isResolved && !id.startsWith("."),
  // What a program does not use is for its own bundler to drop.
  treeshake: false,
  plugins: [{
    name: "plain code",
    transform(this: { parse(code: string): object }, code: string): string {
      return plainCode(code, this.parse(code));
    },
  }],
  onwarn({ code, message }: { code: string; message: string }): void {
    if (code !== "CIRCULAR_DEPENDENCY") throw new Error(`Cannot bundle the package: ${message}`);
  },
});

const paths = readdirSync(folder, { recursive: true, encoding: "utf8" }).map((path) => resolve(folder, path));
for (const path of paths) if (/(?<!\.d)\.[jt]s$/.test(path)) rmSync(path);
await bundle.write({
  dir: folder,
  format: "es",
  chunkFileNames: ({ moduleIds }: { moduleIds: string[] }) =>
    `chunks/${chunkName(moduleIds.map((id) => relative(folder, id).replaceAll("\\", "/")))}.js`,
  minifyInternalExports: false,
  hoistTransitiveImports: false,
});
// A folder comes before its content, so the innermost ones go first.
for (
  const { parentPath, name } of readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.isDirectory()
  ).reverse()
) {
  if (readdirSync(resolve(parentPath, name)).length === 0) rmdirSync(resolve(parentPath, name));
}
