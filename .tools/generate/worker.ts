/**
 * Compiles the program of the SQLite thread into one text. A thread that starts from a text needs no permission to read
 * a module, and no bundler, minifier or loader rewrites it.
 *
 * `deno task generate worker` writes the file. With `--check`, as in the gate, it only compares.
 *
 * The text is minified here, because a program's own minifier cannot shorten a string.
 *
 * @module
 */

import { stripTypeScriptTypes } from "node:module";
import { fileURLToPath } from "node:url";
import { rollup } from "../rollup.ts";

const ROOT = new URL("../../", import.meta.url);
const ENTRY = "src/store/sqlite/worker/main.ts";
const TARGET = "src/store/sqlite/gen/program.ts";

function transform(source: string): string {
  return stripTypeScriptTypes(source, { mode: "transform" });
}

/** Minifies a JavaScript expression. */
async function minified(expression: string): Promise<string> {
  const path = await Deno.makeTempFile({ suffix: ".js" });
  try {
    await Deno.writeTextFile(path, `PROGRAM = ${expression}`);
    const args = ["bundle", "--quiet", "--no-config", "--minify", path];
    const { stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
    const code = /^PROGRAM=(.*);\s*$/s.exec(new TextDecoder().decode(stdout))?.[1];
    if (code === undefined) throw new Error("Cannot minify the program of the thread");
    return code;
  } finally {
    await Deno.remove(path);
  }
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
const program = await minified(`(parent, sqlite, paths) => {\n${code}thread.serve(parent);\n}`);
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
