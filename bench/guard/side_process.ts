import { linesOf } from "../peers/lines.ts";

const FLAGS = ["--quiet", "--v8-flags=--expose-gc", "--allow-net", "--allow-run", "--allow-read", "--allow-write"];

/** A running `side.ts`, which has loaded one file of benchmarks in one checkout. */
export class SideProcess implements AsyncDisposable {
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #output: AsyncIterator<string>;
  /** The names of its benchmarks, once it is ready. */
  readonly names: Promise<string[]>;
  /** Whether it has ended instead of answering. It has printed why. */
  hasFailed = false;

  constructor(checkout: string, file: string) {
    const args = ["run", ...FLAGS, "bench/guard/side.ts", file];
    this.#child = new Deno.Command(Deno.execPath(), { args, cwd: checkout, stdin: "piped", stdout: "piped" }).spawn();
    this.#input = this.#child.stdin.getWriter();
    this.#output = linesOf(this.#child.stdout)[Symbol.asyncIterator]();
    this.names = this.#next();
  }

  /** Runs a benchmark once, and returns the time of an operation: on the clock, and in all threads of the process. */
  async run(name: string): Promise<{ ns: number; cpuNs: number }> {
    await this.#input.write(new TextEncoder().encode(`${name}\n`));
    return await this.#next();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([this.#input.close()]);
    while (!(await this.#output.next()).done);
    await this.#child.status;
  }

  async #next<T>(): Promise<T> {
    const { done, value } = await this.#output.next();
    if (!done) return JSON.parse(value);
    this.hasFailed = true;
    throw new Error("The process has ended");
  }
}
