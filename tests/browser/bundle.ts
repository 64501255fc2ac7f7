/**
 * Bundles programs for a browser, as the manual says.
 * @module
 */

import { assert } from "@std/assert";

/** The flag that gives a program the packages of this suite, in any working directory. */
export const SUITE_CONFIG = `--config=${import.meta.dirname}/deno.json`;

/** The minified bundle of a program that imports Cinema. */
export async function bundle(source: string): Promise<string> {
  const path = await Deno.makeTempFile({ suffix: ".ts" });
  try {
    await Deno.writeTextFile(path, source);
    return await runBundler("--config=deno.json", "--minify", path);
  } finally {
    await Deno.remove(path);
  }
}

/** The bundle of a file that may also import the packages of this suite. Its functions keep their names. */
export function bundleFile(path: string): Promise<string> {
  return runBundler(SUITE_CONFIG, path);
}

async function runBundler(...options: string[]): Promise<string> {
  const args = ["bundle", "--quiet", "--platform=browser", ...options];
  const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  assert(success, "Cannot bundle the program");
  return new TextDecoder().decode(stdout);
}
