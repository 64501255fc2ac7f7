/**
 * Turns the code snippets of the manual and of doc comments into one test module. `deno test --doc` runs the same
 * snippets, but starts an isolate for each, which takes a minute.
 *
 * @module
 */

import type { SourceFile } from "../lint/shape.ts";
import { readSources } from "../lint/source_tree.ts";

/** A code block, with the path and the line where its code begins. */
export interface Snippet {
  readonly path: string;
  readonly line: number;
  readonly code: string;
}

/** A block that is not marked `ignore`. The first group is its indentation, with the star of a doc comment. */
const BLOCK = /^([ *]*)```(?:ts|typescript|js|javascript)\n(.*?)^\1```$/gms;

const IGNORED_BLOCK = /^([ *]*)```ts ignore\n(.*?)^\1```$/gms;

/** Finds the snippets of a Markdown or TypeScript file. */
export function snippetsOf(file: SourceFile): Snippet[] {
  return blocksOf(file, BLOCK);
}

/** Finds the snippets that need a PostgreSQL. `tests/postgres/manual_test.ts` runs them. */
export function databaseSnippetsOf(file: SourceFile): Snippet[] {
  return blocksOf(file, IGNORED_BLOCK).filter(({ code }) => code.includes("DATABASE_URL"));
}

function blocksOf({ path, text }: SourceFile, pattern: RegExp): Snippet[] {
  return [...text.matchAll(pattern)].map(({ 1: indentation = "", 2: block = "", index }) => ({
    path,
    line: text.slice(0, index).split("\n").length + 1,
    code: block.split("\n").map((line) => line.slice(indentation.length)).join("\n"),
  }));
}

/** Writes a module to `directory` with a test for each snippet in `places` (files and folders). Returns its path. */
export async function snippetModule(directory: string, places: readonly string[]): Promise<string> {
  const all = [...await readSources(".md"), ...await readSources(".ts")].flatMap(snippetsOf);
  const tests: string[] = [];
  for (const place of places) {
    const snippets = all.filter(({ path }) => path.startsWith(place));
    if (snippets.length === 0) throw new Error(`No code snippet was found in ${place}`);
    for (const { path, line, code } of snippets) {
      const name = `./${path.replaceAll("/", "_")}_${line}.ts`;
      // The empty lines keep the line numbers. Exports are removed because `isolatedDeclarations` demands their types.
      const body = "\n".repeat(line - 1) + code.replaceAll(/^export (?:default )?/gm, "");
      await Deno.writeTextFile(`${directory}/${name}`, `${body}export {};\n`);
      // Tests cannot be nested, so a snippet that declares its own is imported at the top level.
      if (code.includes("Deno.test(")) tests.push(`import "${name}";`);
      else tests.push(`Deno.test("${path}:${line}", async () => void await import("${name}"));`);
    }
  }
  await Deno.writeTextFile(`${directory}/snippets.ts`, tests.join("\n"));
  return `${directory}/snippets.ts`;
}
