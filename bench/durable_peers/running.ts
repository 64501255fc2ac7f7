/**
 * A system while it runs: its processes, and the connections to it.
 *
 * @module
 */

import { delay } from "@std/async";
import { Client } from "./client.ts";
import { PORT } from "./serve.ts";
import type { Call } from "./workloads.ts";

const START_MS_MAX = 60_000;
const STOP_MS_MAX = 10_000;
const LOG_CHARS_MAX = 2_000;
const ENV = {
  NODE_ENV: "production",
  NO_COLOR: "1",
  DENO_NO_UPDATE_CHECK: "1",
  RESTATE_LOGGING: "WARN",
  TEMPORAL_VERSION_CHECK_DISABLED: "1",
};

/** Starts the processes of a system. Disposing of it ends them, and so does `signal`. */
export class Running implements AsyncDisposable {
  readonly #client = new Client(PORT);
  readonly #children: Deno.ChildProcess[];
  readonly #living = new Set<Deno.ChildProcess>();
  readonly #started = performance.now();
  readonly #signal: AbortSignal;
  #log = "";

  /** Calls an operation over HTTP. */
  readonly call: Call = (operation, key, body) => this.#client.post(`/${operation.replace("/", `/${key}/`)}`, body);
  readonly #disconnect = (): void => this.#client[Symbol.dispose]();

  constructor(commands: readonly string[][], signal: AbortSignal) {
    // Throws if another program has the port, and would get the load.
    Deno.listen({ hostname: "127.0.0.1", port: PORT }).close();
    this.#children = commands.map(([command, ...args]) => {
      const child = new Deno.Command(command!, { args, env: ENV, stdout: "piped", stderr: "piped" }).spawn();
      this.#living.add(child);
      child.status.then(() => this.#living.delete(child));
      for (const output of [child.stdout, child.stderr]) this.#record(output);
      return child;
    });
    this.#signal = signal;
    signal.addEventListener("abort", this.#disconnect);
  }

  /** The end of what its processes have printed. */
  get log(): string {
    return this.#log;
  }

  /** Repeats `attempt` until it succeeds, and returns the ms since the start. */
  async ready(attempt: () => Promise<unknown>): Promise<number> {
    while (true) {
      try {
        await attempt();
        return performance.now() - this.#started;
      } catch (error) {
        if (performance.now() - this.#started > START_MS_MAX || this.#living.size < this.#children.length) throw error;
      }
      await delay(2, { signal: this.#signal });
    }
  }

  /** Waits up to 5 s until it uses under a tenth of a core, so that no workload pays for earlier work. */
  async settle(): Promise<void> {
    for (let tries = 0; tries < 20; tries++) {
      const before = this.cpuMs();
      await delay(250);
      if (this.cpuMs() - before < 30) return;
    }
  }

  /** The CPU time that its processes have used. */
  cpuMs(): number {
    // The 14th and 15th field are hundredths of a second in user and in kernel mode.
    return 10 * this.#sum("stat", /\) (?:\S+ ){11}(\d+) (\d+)/);
  }

  /** The resident memory of its processes, now and at the peak of each. */
  megabytes(): { now: number; peak: number } {
    return { now: this.#sum("status", /VmRSS:\s+(\d+)/) / 1_024, peak: this.#sum("status", /VmHWM:\s+(\d+)/) / 1_024 };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#signal.removeEventListener("abort", this.#disconnect);
    this.#disconnect();
    const timer = setTimeout(() => this.#living.forEach((child) => child.kill("SIGKILL")), STOP_MS_MAX);
    for (const child of this.#children.toReversed()) {
      if (this.#living.has(child)) child.kill("SIGTERM");
      await child.status;
    }
    clearTimeout(timer);
  }

  /** Adds up the numbers that `pattern` captures in a file of each process. */
  #sum(file: string, pattern: RegExp): number {
    return this.#children
      .flatMap(({ pid }) => pattern.exec(Deno.readTextFileSync(`/proc/${pid}/${file}`))!.slice(1))
      .reduce((sum, number) => sum + Number(number), 0);
  }

  async #record(output: ReadableStream<BufferSource>): Promise<void> {
    for await (const text of output.pipeThrough(new TextDecoderStream())) {
      this.#log = (this.#log + text).slice(-LOG_CHARS_MAX);
    }
  }
}
