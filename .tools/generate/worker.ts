/**
 * Compiles the program of the SQLite thread into one text. A thread that starts from a text needs no permission to read
 * a module, and no bundler, minifier or loader rewrites it.
 *
 * `deno task generate worker` writes the file. With `--check`, as in the gate, it only compares.
 *
 * Comments and types are left out, and of `limits.ts` only the imported values are taken, so the text changes only when
 * the thread's code does.
 *
 * @module
 */

import { stripTypeScriptTypes } from "node:module";

const ROOT = new URL("../../", import.meta.url);
const ENTRY = "src/durable/store/sqlite/worker/main.ts";
const TARGET = "src/durable/store/sqlite/gen/program.ts";

const COMMENT_LINES = /^ *(?:\/\*\*[^]*?\*\/|\/\/.*)\n/gm;
const IMPORT = /^import (?:\{([^}]*)\} from )?"([^"]+)";\n/gm;
const EXPORT = /^export ((?:async )?(?:const|class|function\*?) (\w+))/gm;

/** The compiled modules by their path, each after those that it imports. */
const modules = new Map<string, string>();

/** An expression for the object that has the imported names. */
async function resolve(names: readonly string[], specifier: string, importers: readonly string[]): Promise<string> {
  if (specifier === "node:sqlite") return "sqlite";
  if (!specifier.startsWith(".")) throw new Error(`${importers.at(-1)} runs in the thread, which has no ${specifier}`);
  const url = new URL(specifier, new URL(importers.at(-1)!, ROOT));
  if (specifier.endsWith("/limits.ts")) return JSON.stringify({ ...await import(url.href) }, [...names]);
  const path = url.href.slice(ROOT.href.length);
  await compile(path, importers);
  return `modules["${path}"]`;
}

/** Adds a module and its imports to `modules`, each in a scope of its own. */
async function compile(path: string, importers: readonly string[]): Promise<void> {
  if (importers.includes(path)) throw new Error(`The thread has an import cycle: ${[...importers, path].join(" -> ")}`);
  if (modules.has(path)) return;
  const source = (await Deno.readTextFile(new URL(path, ROOT))).replaceAll("\r\n", "\n").replace(COMMENT_LINES, "");
  const code = stripTypeScriptTypes(source, { mode: "transform" });
  let imports = "";
  for (const [, list = "", specifier] of code.matchAll(IMPORT)) {
    const names = list.split(",").map((name) => name.trim()).filter((name) => name !== "");
    if (names.length === 0) continue;
    if (list.includes(" as ")) throw new Error(`Cannot compile ${path} for the thread: it renames an import`);
    imports += `const { ${names.join(", ")} } = ${await resolve(names, specifier!, [...importers, path])};\n`;
  }
  const exported = Array.from(code.matchAll(EXPORT), ([, , name]) => name);
  const body = code.replace(IMPORT, "").replace(EXPORT, "$1");
  const unknown = /^(?:import|export)\b.*/m.exec(body);
  if (unknown !== null) throw new Error(`Cannot compile ${path} for the thread, because of: ${unknown[0]}`);
  modules.set(path, `modules["${path}"] = (() => {\n${imports}${body}return { ${exported.join(", ")} };\n})();\n`);
}

await compile(ENTRY, []);
const program = `(parent, sqlite) => {
"use strict";
const modules = {};
${[...modules.values()].join("")}modules["${ENTRY}"].serve(parent);
}`;
const generated = `/**
 * Generated from \`../worker/\` by \`deno task generate worker\`. Do not edit.
 * @module
 */

/** The program of the SQLite thread: a function of the port to its parent and the module \`node:sqlite\`. */
export const PROGRAM: string = \`${program.replace(/^ +/gm, "").replace(/[\\`]|\$\{/g, "\\$&")}\`;
`;

if (!Deno.args.includes("--check")) {
  await Deno.writeTextFile(new URL(TARGET, ROOT), generated);
  console.log(`Wrote ${TARGET}`);
} else if ((await Deno.readTextFile(new URL(TARGET, ROOT))).replaceAll("\r\n", "\n") !== generated) {
  console.error(`${TARGET} is out of date: run deno task generate worker`);
  Deno.exitCode = 1;
}
