/**
 * Builds the package as it is published. {@linkcode Consumer} places it beside projects that import it by name.
 *
 * Tests may not write files, so this module also runs as a child process that writes them. It prints the folder, and
 * deletes it when standard input closes, even if the test has crashed.
 *
 * @module
 */

import { ROOT } from "../../.tools/lint/source_tree.ts";
import { runPinnedDeno } from "../../.tools/package/pinned_deno.ts";
import { toLines } from "./to_lines.ts";
import { HANG_MS } from "./patience.ts";

/** The exit code and output of a command in a consumer project. */
export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The output of the child process that packs the package. */
interface Packed {
  readonly folder: string;
  readonly files: readonly string[];
}

/** Disables colours, prompts, update checks and V8's optimizer. */
const ENVIRONMENT = { NO_COLOR: "1", DENO_V8_FLAGS: "--no-opt", DENO_NO_PROMPT: "1", DENO_NO_UPDATE_CHECK: "1" };

/** A folder with the packed package and projects that import it; `await using` deletes it. */
export class Consumer implements AsyncDisposable {
  /** Where everything is: the package in `package/`, the projects beside it. */
  readonly folder: string;
  /** The paths of the files in the package. */
  readonly files: readonly string[];
  readonly #child: Deno.ChildProcess;

  private constructor(child: Deno.ChildProcess, { folder, files }: Packed) {
    this.#child = child;
    this.folder = folder;
    this.files = files;
  }

  /** Packs the package into `package/`, and writes `projects` beside it: texts by path, as `app/main.ts`. */
  static async create(projects: Readonly<Record<string, string>>): Promise<Consumer> {
    const args = ["run", "--no-check", "--allow-read", "--allow-write", "--allow-run", import.meta.url];
    const child = deno(ROOT, args, { stdin: "piped" }).spawn();
    const writer = child.stdin.getWriter();
    await writer.write(new TextEncoder().encode(`${JSON.stringify(projects)}\n`));
    writer.releaseLock();
    for await (const line of toLines(child.stdout)) return new Consumer(child, JSON.parse(line));
    await child.stdin.close();
    throw new Error(`Cannot pack the package:\n${new TextDecoder().decode((await child.output()).stderr)}`);
  }

  /** Reads a file of the package. */
  async read(path: string): Promise<string> {
    return await Deno.readTextFile(`${this.folder}/package/${path}`);
  }

  /** Runs `deno` in one of the projects. */
  async run(project: string, ...args: readonly string[]): Promise<Outcome> {
    const signal = AbortSignal.timeout(HANG_MS);
    const { code, stdout, stderr } = await deno(`${this.folder}/${project}`, args, { signal }).output();
    return { code, stdout: new TextDecoder().decode(stdout), stderr: new TextDecoder().decode(stderr) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child.stdin.close();
    const [{ code }, stderr] = await Promise.all([this.#child.status, new Response(this.#child.stderr).text()]);
    if (code !== 0) throw new Error(`Cannot delete ${this.folder}:\n${stderr}`);
  }
}

function deno(cwd: URL | string, args: readonly string[], options: Deno.CommandOptions = {}): Deno.Command {
  const outputs = { stdin: "null", stdout: "piped", stderr: "piped" } as const;
  return new Deno.Command(Deno.execPath(), { args: [...args], cwd, env: ENVIRONMENT, ...outputs, ...options });
}

/** The paths of the files that would be published, from what `deno publish --dry-run` prints. */
export function listedFiles(report: string, root: string): string[] {
  return [...report.matchAll(/^\s+(file:\S+) \(\S+\)$/gm)].map(([, url = ""]) => url.slice(root.length));
}

/** Rewrites bare imports to full specifiers, as publishing does, because consumers lack this import map. */
export function withFullSpecifiers(text: string, imports: Readonly<Record<string, string>>): string {
  return text.replaceAll(
    /^(?! \*)(.*(?:\bfrom |\bimport |\bimport\())"((?:@[^"/]+\/)?[^"/]+)(\/[^"]*)?"/gm,
    (whole, before: string, name: string, rest = "") => {
      const target = imports[name];
      return target === undefined ? whole : `${before}"${target}${rest}"`;
    },
  );
}

/** The files as they are published, by their paths. */
export async function pack(): Promise<Record<string, string>> {
  // `deno task check` checks the types.
  const { success, stderr } = await runPinnedDeno(ROOT, ["publish", "--dry-run", "--allow-dirty", "--no-check"]);
  const report = new TextDecoder().decode(stderr);
  if (!success) throw new Error(report);
  const { name, version, license, exports, imports } = JSON.parse(await Deno.readTextFile(new URL("deno.json", ROOT)));
  const files: Record<string, string> = {};
  for (const path of listedFiles(report, ROOT.href)) {
    const text = await Deno.readTextFile(new URL(path, ROOT));
    files[path] = /\.[jt]s$/.test(path) ? withFullSpecifiers(text, imports) : text;
  }
  // Keep only the fields that the registry uses; the others are for development.
  files["deno.json"] = JSON.stringify({ name, version, license, exports });
  return files;
}

/** A lockfile with the repository's versions, so that a dependency's new release cannot affect the tests. */
async function lock(): Promise<string> {
  const { version, specifiers, npm } = JSON.parse(await Deno.readTextFile(new URL("deno.lock", ROOT)));
  return JSON.stringify({ version, specifiers, npm });
}

/** Writes texts by their paths, and makes the folders. */
export async function writeAll(folder: string, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    const file = `${folder}/${path}`;
    await Deno.mkdir(file.slice(0, file.lastIndexOf("/")), { recursive: true });
    await Deno.writeTextFile(file, text);
  }
}

async function main(): Promise<void> {
  const lines = toLines(Deno.stdin.readable)[Symbol.asyncIterator]();
  const projects = JSON.parse((await lines.next()).value ?? "{}");
  // Resolve symlinks in the temporary folder's path, so that it matches the paths that `deno` prints.
  const folder = await Deno.realPath(await Deno.makeTempDir({ prefix: "cinema_consumer_" }));
  try {
    const files = await pack();
    await writeAll(`${folder}/package`, files);
    await writeAll(folder, projects);
    for (const path of Object.keys(projects).filter((path) => path.endsWith("deno.json"))) {
      await Deno.writeTextFile(`${folder}/${path.replace(/json$/, "lock")}`, await lock());
    }
    console.log(JSON.stringify({ folder, files: Object.keys(files) }));
    // Standard input closes when the test disposes of the consumer, or exits.
    while (!(await lines.next()).done);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

if (import.meta.main) await main();
