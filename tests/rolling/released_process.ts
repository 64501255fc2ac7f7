/**
 * Runs `released.ts`, or another program, in a released commit, or in this checkout.
 * @module
 */

import { checkOut } from "../support/check_out.ts";
import { toLines } from "../support/to_lines.ts";
import { kill } from "../../examples/support/kill.ts";

const PROGRAM = "tests/rolling/released.ts";
const CONFIG = "tests/postgres/deno.json";
/** What the programs import, and a released commit lacks. */
const HELPERS = [
  "examples/support/kill.ts",
  "tests/rolling/released_process.ts",
  "tests/support/check_out.ts",
  "tests/support/patience.ts",
  "tests/support/releases.ts",
  "tests/support/to_lines.ts",
  ".tools/postgres/server.ts",
  ".tools/postgres/binaries.ts",
];

/** A temporary folder with a commit in it. */
export async function releaseOf(
  commit: string,
  program: string = PROGRAM,
): Promise<{ readonly folder: string } & AsyncDisposable> {
  const folder = await Deno.makeTempDir({ prefix: "cinema-" });
  await checkOut(commit, folder, [program, PROGRAM, ...HELPERS]);
  // The program may import any entry of the package, wherever that commit has it.
  const [{ exports }, config] = await Promise.all(
    ["deno.json", CONFIG].map(async (path) => JSON.parse(await Deno.readTextFile(`${folder}/${path}`))),
  );
  for (const [entry, path] of Object.entries(exports)) {
    config.imports[`@cinema/cinema${entry.slice(1)}`] = `../../${path}`;
  }
  await Deno.writeTextFile(`${folder}/${CONFIG}`, JSON.stringify(config));
  return { folder, [Symbol.asyncDispose]: () => Deno.remove(folder, { recursive: true }) };
}

/** A process of the program. Disposing of it kills it. */
export class ReleasedProcess implements AsyncDisposable {
  readonly status: Promise<Deno.CommandStatus>;
  readonly #child: Deno.ChildProcess;
  readonly #lines: AsyncIterator<string>;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;

  constructor(place: string | { readonly cwd: string; readonly program: string }, ...args: readonly string[]) {
    const { cwd, program } = typeof place === "string" ? { cwd: place, program: PROGRAM } : place;
    const flags = ["--quiet", "--allow-all", "--config", CONFIG];
    const all = ["run", ...flags, program, ...args];
    this.#child = new Deno.Command(Deno.execPath(), { cwd, args: all, stdin: "piped", stdout: "piped" }).spawn();
    this.#lines = toLines(this.#child.stdout)[Symbol.asyncIterator]();
    this.#input = this.#child.stdin.getWriter();
    this.status = this.#child.status;
  }

  /** The next line of its output. */
  async read(): Promise<string> {
    return (await this.#lines.next()).value;
  }

  /** Sends a line, and returns the answer. */
  async ask(line: string): Promise<string> {
    await this.#input.write(new TextEncoder().encode(`${line}\n`));
    return await this.read();
  }

  /** Sends a signal. Throws if it has ended. */
  signal(name: Deno.Signal): void {
    this.#child.kill(name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await kill(this.#child);
  }
}
