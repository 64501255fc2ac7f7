import { linesOf } from "../peers/lines.ts";

const FLAGS = ["--quiet", "--v8-flags=--expose-gc", "--allow-net", "--allow-run", "--allow-read", "--allow-write"];

/** A running `side.ts` or `package_side.ts`, which has loaded one file of benchmarks in one checkout. */
export class SideProcess implements AsyncDisposable {
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #output: AsyncIterator<string>;
  /** The names of its benchmarks, once it is ready. */
  readonly names: Promise<string[]>;
  /** Whether it has ended instead of answering. It has printed why. */
  hasFailed = false;
  /** The least CPU time in ns that an operation of each benchmark has taken. */
  readonly leastCpuNs: Map<string, number> = new Map();

  /** Starts `side.ts` on the sources of a checkout. */
  static ofSources(checkout: string, file: string): SideProcess {
    return new SideProcess(Deno.execPath(), { args: ["run", ...FLAGS, "bench/guard/side.ts", file], cwd: checkout });
  }

  constructor(program: string, options: Deno.CommandOptions) {
    this.#child = new Deno.Command(program, { ...options, stdin: "piped", stdout: "piped" }).spawn();
    this.#input = this.#child.stdin.getWriter();
    this.#output = linesOf(this.#child.stdout)[Symbol.asyncIterator]();
    this.names = this.#next();
  }

  /** Runs a benchmark once, and returns the time of an operation: on the clock, and in all threads of the process. */
  async run(name: string): Promise<{ ns: number; cpuNs: number }> {
    await this.#input.write(new TextEncoder().encode(`${name}\n`));
    const times = await this.#next<{ ns: number; cpuNs: number }>();
    this.leastCpuNs.set(name, Math.min(times.cpuNs, this.leastCpuNs.get(name) ?? Infinity));
    return times;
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
