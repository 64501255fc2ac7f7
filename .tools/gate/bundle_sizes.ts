/**
 * Checks that a program pays only for the layers that it uses. Each program in `bundled/` is bundled with code
 * splitting, and must then print 2. Its size is that of the files which it has loaded, minified and gzipped. It must
 * also run as one file, in which a bundler initializes the lazily loaded modules differently.
 *
 * @module
 */

import { fileURLToPath } from "node:url";

/** The limit of each program, in KB of 1,024 bytes. */
const KB_MAX: Readonly<Record<string, number>> = { keyed: 90, sharding: 250, sqlite: 230, workflow: 360 };

/** What each file of a bundle is made to print, before its size. */
const MARK = "loaded bytes: ";

async function deno(args: string[], cwd: string = Deno.cwd()): Promise<string> {
  const command = new Deno.Command(Deno.execPath(), { args, cwd, env: { NO_COLOR: "1" }, stderr: "inherit" });
  const { success, stdout } = await command.output();
  if (!success) throw new Error(`Failed: deno ${args.join(" ")}`);
  return new TextDecoder().decode(stdout);
}

async function gzippedSize(code: string): Promise<number> {
  const gzipped = new Blob([code]).stream().pipeThrough(new CompressionStream("gzip"));
  return (await new Response(gzipped).bytes()).length;
}

async function loadedBytes(program: string, folder: string, flags: string[]): Promise<number> {
  const source = fileURLToPath(import.meta.resolve(`./bundled/${program}.ts`));
  await deno(["bundle", "--quiet", "--minify", ...flags, `--outdir=${folder}`, source]);
  for await (const { name } of Deno.readDir(folder)) {
    const code = await Deno.readTextFile(`${folder}/${name}`);
    await Deno.writeTextFile(`${folder}/${name}`, `console.log("${MARK}${await gzippedSize(code)}");${code}`);
  }
  const permissions = ["--allow-net=127.0.0.1", "--allow-read=.", "--allow-write=."];
  const lines = (await deno(["run", "--no-config", ...permissions, `${program}.js`], folder)).trim().split("\n");
  const printed = lines.filter((line) => !line.startsWith(MARK)).join("\n");
  if (printed !== "2") throw new Error(`The bundle of ${program}.ts printed ${JSON.stringify(printed)} instead of 2`);
  return lines.filter((line) => line.startsWith(MARK)).reduce((sum, line) => sum + Number(line.slice(MARK.length)), 0);
}

for (const [program, limit] of Object.entries(KB_MAX)) {
  const folder = await Deno.makeTempDir();
  try {
    await loadedBytes(program, `${folder}/whole`, []);
    const size = Math.ceil(await loadedBytes(program, `${folder}/split`, ["--code-splitting"]) / 1_024);
    console.log(`${program}.ts loads ${size} KB; the limit is ${limit}`);
    if (size > limit) Deno.exitCode = 1;
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}
