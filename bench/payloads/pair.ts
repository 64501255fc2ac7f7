/**
 * Starts the processes of one contender, and measures its batches.
 *
 * @module
 */

import type { Project } from "../../tests/runtimes/project.ts";
import { linesOf } from "../peers/lines.ts";
import type { Setup } from "./contender.ts";

/** The program of a side. A process that takes longer than the limit to start, or for one batch, is ended. */
interface SideProgram {
  readonly file: string;
  readonly answerLimitMs: number;
}

/** A batch of calls normally takes under a second. */
const CALLS: SideProgram = { file: "side.ts", answerLimitMs: 20_000 };

/** A folder that has the packages, and the runtime to use there. */
type Installation = Pick<Project, "runtime" | "folder" | "env">;

/** A running `side.ts`. */
export class Side implements AsyncDisposable {
  readonly #answerLimitMs: number;
  readonly #overdue: AbortController = new AbortController();
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #output: AsyncIterator<string>;

  constructor({ runtime, folder, env }: Installation, setup: Setup, { file, answerLimitMs }: SideProgram = CALLS) {
    this.#answerLimitMs = answerLimitMs;
    const [program, ...flags] = runtime.run.split(" ");
    this.#child = new Deno.Command(program!, {
      args: [...flags, file],
      cwd: folder,
      env: { ...env, PAYLOADS_SETUP: JSON.stringify(setup) },
      stdin: "piped",
      stdout: "piped",
      signal: this.#overdue.signal,
    }).spawn();
    this.#input = this.#child.stdin.getWriter();
    this.#output = linesOf(this.#child.stdout)[Symbol.asyncIterator]();
  }

  /** The next answer. It is `NaN` if the process has ended, or cannot send the value. */
  async answer(): Promise<number> {
    const timer = setTimeout(() => {
      console.error(`A contender has not answered within ${this.#answerLimitMs} ms, and is ended`);
      this.#overdue.abort();
    }, this.#answerLimitMs);
    const { done, value } = await this.#output.next();
    clearTimeout(timer);
    return done ? NaN : JSON.parse(value) ?? NaN;
  }

  async ask(request: object = {}): Promise<number> {
    await Promise.allSettled([this.#input.write(new TextEncoder().encode(`${JSON.stringify(request)}\n`))]);
    return await this.answer();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([this.#input.close()]);
    await this.#child.status;
  }
}

/** The client of a contender, and its server if it has one. */
export interface Pair extends AsyncDisposable {
  /** Returns the CPU time of one call in µs, of both sides together; `NaN` if the calls fail. */
  measure(row: string, calls: number): Promise<number>;
}

/** Starts a contender in a project that has its packages. */
export async function startPair(
  project: Installation,
  setup: Pick<Setup, "contender" | "tls">,
  hasServer: boolean,
): Promise<Pair> {
  const server = hasServer ? new Side(project, { ...setup, role: "server", port: 0 }) : undefined;
  const client = new Side(project, { ...setup, role: "client", port: await server?.answer() ?? 0 });
  await client.answer();
  const cpuUs = async () => await client.ask() + (await server?.ask() ?? 0);
  return {
    async measure(row, calls) {
      const before = await cpuUs();
      const made = await client.ask({ row, calls });
      return (await cpuUs() - before) / made;
    },
    async [Symbol.asyncDispose]() {
      await client[Symbol.asyncDispose]();
      await server?.[Symbol.asyncDispose]();
    },
  };
}
