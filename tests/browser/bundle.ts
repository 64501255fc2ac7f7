/**
 * Bundles programs for a browser, as the manual says.
 * @module
 */

import { assert } from "@std/assert";

/** The minified bundle of a program that imports Cinema. */
export async function bundle(source: string): Promise<string> {
  const path = await Deno.makeTempFile({ suffix: ".ts" });
  try {
    await Deno.writeTextFile(path, source);
    const args = ["bundle", "--quiet", "--config=deno.json", "--minify", "--platform=browser", path];
    const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
    assert(success, "Cannot bundle the program");
    return new TextDecoder().decode(stdout);
  } finally {
    await Deno.remove(path);
  }
}
