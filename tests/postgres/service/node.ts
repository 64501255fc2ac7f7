/**
 * A process of `examples/service/`, as one replica.
 *
 * @module
 */

import { freePort } from "../../../.tools/postgres/server.ts";
import type { Host } from "../../hosts/network.ts";
import { toLines } from "../../support/to_lines.ts";

const LOOPBACK = { address: "127.0.0.1", command: (command: readonly string[]): string[] => [...command] };

/** A node that can be started, ended and started again at the same URL. `await using` kills it. */
export class ServiceNode implements AsyncDisposable {
  readonly id: string;
  /** Where clients reach it. */
  readonly url: URL;
  /** How often it has logged each kind of event. */
  readonly logged: Map<string, number> = new Map();
  readonly #host: Pick<Host, "address" | "command">;
  #child: Deno.ChildProcess | undefined;
  #reading: Promise<void> | undefined;

  constructor(id: string, host?: Host) {
    this.id = id;
    this.#host = host ?? LOOPBACK;
    this.url = new URL(`http://${this.#host.address}:${freePort()}`);
  }

  /** Resolves when it takes requests, or work. */
  async start(settings: Record<string, string>): Promise<void> {
    const own = { HOST: this.url.hostname, PORT: this.url.port };
    const flags = ["--quiet", "--config", "deno.json", "--allow-net", "--allow-env"];
    const [program, ...args] = this.#host.command([Deno.execPath(), "run", ...flags, "examples/service/main.ts"]);
    this.#child = new Deno.Command(program!, {
      args,
      cwd: new URL("../../../", import.meta.url),
      env: { ...settings, ...own },
      stdin: "null",
      stdout: "piped",
    }).spawn();
    const listening = Promise.withResolvers<void>();
    this.#reading = this.#read(this.#child, listening);
    await listening.promise;
  }

  /** Ends it. Throws when it has ended by itself before, or is not killed and does not end well. */
  async stop(signal: "SIGKILL" | "SIGTERM" | "SIGINT"): Promise<void> {
    const child = this.#child;
    if (child === undefined) throw new Error(`${this.id} has ended by itself`);
    child.kill(signal);
    // As long as compose.yaml gives it.
    const patience = setTimeout(() => child.kill("SIGKILL"), 25_000);
    const [{ code }] = await Promise.all([child.status, this.#reading]);
    clearTimeout(patience);
    if (signal !== "SIGKILL" && code !== 0) {
      throw new Error(`${this.id} has ended with the code ${code} after ${signal}`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child !== undefined) await this.stop("SIGKILL");
  }

  async #read(child: Deno.ChildProcess, listening: PromiseWithResolvers<void>): Promise<void> {
    for await (const line of toLines(child.stdout)) {
      const kind = /"kind":"(.*?)"/.exec(line)?.[1] ?? line;
      this.logged.set(kind, (this.logged.get(kind) ?? 0) + 1);
      if (kind === "listening" || kind === "working") listening.resolve();
    }
    this.#child = undefined;
    listening.reject(new Error(`${this.id} has ended before it took requests`));
  }
}
