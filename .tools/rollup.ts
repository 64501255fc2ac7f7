/**
 * Rollup, which joins modules for the package and for generated files. Unlike esbuild, it keeps comments and the names
 * of classes.
 *
 * @module
 */

/** It is not in deno.json or its lock, so that users of the sources do not download it. Run with `--no-lock`. */
const TOOL = "npm:@rollup/wasm-node@5.2.1";

/** What is used of a bundle. */
interface Bundle {
  write(options: object): Promise<unknown>;
  generate(options: object): Promise<{ output: [{ code: string }] }>;
}

/** Reads the modules. Unless the options have an `onwarn`, a warning is an error, such as that of an import cycle. */
export async function rollup(options: object): Promise<Bundle> {
  const onwarn = ({ message }: { message: string }): never => {
    throw new Error(`Cannot join the modules: ${message}`);
  };
  return await (await import(TOOL)).rollup({ onwarn, ...options });
}
