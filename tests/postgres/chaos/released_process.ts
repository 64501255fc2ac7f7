/**
 * Runs `released.ts` in a released commit, or in this checkout.
 * @module
 */

import { checkOut } from "../../support/check_out.ts";
import { toLines } from "../../support/to_lines.ts";

const PROGRAM = "tests/postgres/chaos/released.ts";

/** A temporary folder with a commit in it. */
export async function releaseOf(commit: string): Promise<{ readonly folder: string } & AsyncDisposable> {
  const folder = await Deno.makeTempDir({ prefix: "cinema-" });
  await checkOut(commit, folder, [PROGRAM, "tests/support/to_lines.ts"]);
  return { folder, [Symbol.asyncDispose]: () => Deno.remove(folder, { recursive: true }) };
}

/** A process of the program. Disposing of it kills it. */
export class ReleasedProcess implements AsyncDisposable {
  readonly status: Promise<Deno.CommandStatus>;
  readonly #child: Deno.ChildProcess;
  readonly #lines: AsyncIterator<string>;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  #hasEnded = false;

  constructor(cwd: string, ...args: readonly string[]) {
    const flags = ["--quiet", "--allow-all", "--config", "tests/postgres/deno.json"];
    const all = ["run", ...flags, PROGRAM, ...args];
    this.#child = new Deno.Command(Deno.execPath(), { cwd, args: all, stdin: "piped", stdout: "piped" }).spawn();
    this.#lines = toLines(this.#child.stdout)[Symbol.asyncIterator]();
    this.#input = this.#child.stdin.getWriter();
    this.status = this.#child.status.finally(() => this.#hasEnded = true);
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

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#hasEnded) this.#child.kill("SIGKILL");
    await this.status;
  }
}
