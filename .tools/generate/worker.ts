/**
 * Compiles the program of the SQLite thread into one text. A thread that starts from a text needs no permission to read
 * a module, and no bundler, minifier or loader rewrites it.
 *
 * `deno task generate worker` writes the file. With `--check`, as in the gate, it only compares.
 *
 * Comments, types and unused code are left out, so the text changes only when the thread's code does.
 *
 * @module
 */

import { stripTypeScriptTypes } from "node:module";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { rollup } from "../rollup.ts";

const ROOT = new URL("../../", import.meta.url);
const ENTRY = "src/store/sqlite/worker/main.ts";
const TARGET = "src/store/sqlite/gen/program.ts";

const COMMENT_LINES = /^ *(?:\/\*\*[^]*?\*\/|\/\/.*)\n/gm;

/** A module as JavaScript, below its name. */
function transform(source: string, path: string): string {
  const code = stripTypeScriptTypes(source.replaceAll("\r\n", "\n").replace(COMMENT_LINES, ""), { mode: "transform" });
  return `// ${basename(path)}\n${code}`;
}

/** The modules that the program can import, and the parameters by which it gets them. */
const PARAMETERS: Record<string, string> = { "node:sqlite": "sqlite", "node:path": "paths" };

function resolveId(specifier: string): object | undefined {
  return specifier in PARAMETERS ? { id: PARAMETERS[specifier], external: true } : undefined;
}

const plugins = [{ name: "thread", transform, resolveId }];
const bundle = await rollup({ input: fileURLToPath(new URL(ENTRY, ROOT)), plugins });
const { output: [{ code }] } = await bundle.generate({
  format: "iife",
  name: "thread",
  globals: (parameter: string) => parameter,
  indent: false,
});
const program = `(parent, sqlite, paths) => {\n${code}thread.serve(parent);\n}`;
const generated = `/**
 * Generated from \`../worker/\` by \`deno task generate worker\`. Do not edit.
 * @module
 */

/** The program of the SQLite thread: a function of the port to its parent, \`node:sqlite\` and \`node:path\`. */
export const PROGRAM: string = \`${program.replace(/^ +/gm, "").replace(/[\\`]|\$\{/g, "\\$&")}\`;
`;

if (!Deno.args.includes("--check")) {
  await Deno.writeTextFile(new URL(TARGET, ROOT), generated);
  console.log(`Wrote ${TARGET}`);
} else if ((await Deno.readTextFile(new URL(TARGET, ROOT))).replaceAll("\r\n", "\n") !== generated) {
  console.error(`${TARGET} is out of date: run deno task generate worker`);
  Deno.exitCode = 1;
}
