/**
 * Checks that a program pays only for the layers that it uses. Each program in `bundled/` is bundled by esbuild, with
 * code splitting, and must then print 2. Its size is that of the files which it has loaded, minified and gzipped.
 *
 * @module
 */

import { createRequire, isBuiltin } from "node:module";
import { fileURLToPath } from "node:url";
// These make Deno fetch the packages that the bundles contain.
import "croner";
import "postgres";
import "protobufjs";

/**
 * `deno bundle` ignores `sideEffects`, and so keeps more. esbuild is not in deno.json or its lock, so that users of the
 * sources do not download it. Run with `--no-lock`.
 */
const TOOL = "npm:esbuild@0.28.2";
const esbuild: { build(options: object): Promise<unknown>; stop(): Promise<void> } = await import(TOOL);

/** The limit of each program, in KB of 1,024 bytes. */
const KB_MAX: Readonly<Record<string, number>> = { keyed: 90, sharding: 240, sqlite: 220, workflow: 350 };

/** What each file of a bundle is made to print, before its size. */
const MARK = "loaded bytes: ";

interface Import {
  readonly path: string;
  readonly importer: string;
}

/** Finds a package where Deno has put it, because there is no `node_modules`. */
function findPackage({ path, importer }: Import): { path: string; sideEffects?: boolean } | undefined {
  if (isBuiltin(path)) return undefined;
  // As `package.json` declares.
  if (path.startsWith("@cinema/")) return { path: fileURLToPath(import.meta.resolve(path)), sideEffects: false };
  return { path: createRequire(importer).resolve(path) };
}

async function bundle(program: string, folder: string): Promise<void> {
  const setup = (build: { onResolve(options: object, find: typeof findPackage): void }): void =>
    build.onResolve({ filter: /^[@a-z][^:]*$/ }, findPackage);
  await esbuild.build({
    entryPoints: [fileURLToPath(import.meta.resolve(`./bundled/${program}.ts`))],
    outdir: folder,
    bundle: true,
    splitting: true,
    minify: true,
    format: "esm",
    platform: "node",
    plugins: [{ name: "packages", setup }],
  });
}

async function printedLines(program: string, cwd: string): Promise<string[]> {
  const args = ["run", "--no-config", "--allow-net=127.0.0.1", "--allow-read=.", "--allow-write=.", `${program}.js`];
  const command = new Deno.Command(Deno.execPath(), { args, cwd, env: { NO_COLOR: "1" }, stderr: "inherit" });
  const { success, stdout } = await command.output();
  if (!success) throw new Error(`The bundle of ${program}.ts has failed`);
  return new TextDecoder().decode(stdout).trim().split("\n");
}

async function gzippedSize(code: string): Promise<number> {
  const gzipped = new Blob([code]).stream().pipeThrough(new CompressionStream("gzip"));
  return (await new Response(gzipped).bytes()).length;
}

async function loadedBytes(program: string, folder: string): Promise<number> {
  await bundle(program, folder);
  for await (const { name } of Deno.readDir(folder)) {
    const code = await Deno.readTextFile(`${folder}/${name}`);
    await Deno.writeTextFile(`${folder}/${name}`, `console.log("${MARK}${await gzippedSize(code)}");${code}`);
  }
  const lines = await printedLines(program, folder);
  const printed = lines.filter((line) => !line.startsWith(MARK)).join("\n");
  if (printed !== "2") throw new Error(`The bundle of ${program}.ts printed ${JSON.stringify(printed)} instead of 2`);
  return lines.filter((line) => line.startsWith(MARK)).reduce((sum, line) => sum + Number(line.slice(MARK.length)), 0);
}

for (const [program, limit] of Object.entries(KB_MAX)) {
  const folder = await Deno.makeTempDir();
  try {
    const size = Math.ceil(await loadedBytes(program, folder) / 1_024);
    console.log(`${program}.ts loads ${size} KB; the limit is ${limit}`);
    if (size > limit) Deno.exitCode = 1;
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}
await esbuild.stop();
