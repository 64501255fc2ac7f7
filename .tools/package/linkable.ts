/**
 * Compiles the package into `dist/deno/`, for `deno link`: `deno task dist:deno`. Deno checks all sources of a linked
 * clone, but only reads the declarations of this folder.
 *
 * The code and the types are those of `compile.ts`. Outside of `node_modules`, Deno does not look for a declaration
 * beside a module, so this names each one.
 *
 * @module
 */

import { mkdir, readdir, rm } from "node:fs/promises";
import { basename } from "node:path";
import { change, compile } from "./compile.ts";

const FOLDER = "dist/deno";

await rm(FOLDER, { recursive: true, force: true });
await mkdir("dist", { recursive: true });
await compile(FOLDER);

const { name, version, exports, dependencies } = JSON.parse(await Deno.readTextFile(`${FOLDER}/package.json`));
const entries = Object.entries<{ default: string }>(exports).map(([entry, paths]) => [entry, paths.default] as const);
const imports = Object.entries(dependencies).map(([name, range]) => [name, `npm:${name}@${range}`]);
const config = { name, version, exports: Object.fromEntries(entries), imports: Object.fromEntries(imports) };
await Deno.writeTextFile(`${FOLDER}/deno.json`, JSON.stringify(config, undefined, 2));
await rm(`${FOLDER}/package.json`);

for (const [, path] of entries) {
  await change(`${FOLDER}/${path}`, (code) => `// @ts-self-types="./${basename(path, ".js")}.d.ts"\n${code}`);
}
for (const path of await readdir(FOLDER, { recursive: true })) {
  if (!path.endsWith(".d.ts")) continue;
  await change(`${FOLDER}/${path}`, (types) => types.replaceAll(/(?<=(?:from |import[ (])"\.[^"]*)\.js"/g, '.d.ts"'));
}
