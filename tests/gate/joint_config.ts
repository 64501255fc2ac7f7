/**
 * Lets one run of the compiler check several folders that have configurations of their own. Each run checks the library
 * again, which takes longer than checking such a folder.
 *
 * @module
 */

import { readText, ROOT } from "../tidy/source_tree.ts";

/**
 * Writes a configuration with the imports and the locks of all `folders` to `directory`, and returns the arguments that
 * check them. The compiler options are those of the first folder.
 */
export async function checkTogether(directory: string, folders: readonly string[]): Promise<string[]> {
  const stem = `${directory}/${folders[0]!.replaceAll(/\W/g, "_")}`;
  const config = { imports: {} as Record<string, string>, compilerOptions: undefined, lock: `${stem}.lock` };
  const lock = { version: undefined, specifiers: {}, npm: {} };
  for (const folder of folders) {
    const own = JSON.parse(await readText(`${folder}deno.json`));
    config.compilerOptions ??= own.compilerOptions;
    for (const [name, target] of Object.entries<string>(own.imports)) {
      config.imports[name] ??= target.startsWith(".") ? new URL(folder + target, ROOT).href : target;
    }
    if (own.lock === false) continue;
    const { version, specifiers, npm } = JSON.parse(await readText(`${folder}deno.lock`));
    lock.version = version;
    Object.assign(lock.specifiers, specifiers);
    Object.assign(lock.npm, npm);
  }
  await Deno.writeTextFile(config.lock, JSON.stringify(lock));
  await Deno.writeTextFile(`${stem}.json`, JSON.stringify(config));
  return ["check", "--quiet", "--config", `${stem}.json`, ...folders];
}
