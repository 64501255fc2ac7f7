/**
 * A process of `examples/service/`, as one replica on loopback.
 *
 * @module
 */

import { toLines } from "../../support/to_lines.ts";

/** A node that can be started, ended and started again at the same URL. `await using` kills it. */
export class ServiceNode implements AsyncDisposable {
  readonly id: string;
  /** Where clients reach it. */
  readonly url: URL = new URL(`http://127.0.0.1:${freePort()}`);
  /** How often it has logged each kind of event. */
  readonly logged: Map<string, number> = new Map();
  #child: Deno.ChildProcess | undefined;
  #reading: Promise<void> | undefined;

  constructor(id: string) {
    this.id = id;
  }

  /** Resolves when it takes requests. */
  async start(settings: Record<string, string>): Promise<void> {
    const own = { HOST: "127.0.0.1", PORT: this.url.port };
    this.#child = new Deno.Command(Deno.execPath(), {
      args: ["run", "--quiet", "--config", "deno.json", "--allow-net", "--allow-env", "examples/service/main.ts"],
      cwd: new URL("../../../", import.meta.url),
      env: { ...settings, ...own },
      stdin: "null",
      stdout: "piped",
    }).spawn();
    const listening = Promise.withResolvers<void>();
    this.#reading = this.#read(this.#child, listening);
    await listening.promise;
  }

  /** Ends it. Throws when it has ended by itself before, or does not end well after SIGTERM. */
  async stop(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    const child = this.#child;
    if (child === undefined) throw new Error(`${this.id} has ended by itself`);
    child.kill(signal);
    // As long as compose.yaml gives it.
    const patience = setTimeout(() => child.kill("SIGKILL"), 25_000);
    const [{ code }] = await Promise.all([child.status, this.#reading]);
    clearTimeout(patience);
    if (signal === "SIGTERM" && code !== 0) throw new Error(`${this.id} has ended with the code ${code} after SIGTERM`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child !== undefined) await this.stop("SIGKILL");
  }

  async #read(child: Deno.ChildProcess, listening: PromiseWithResolvers<void>): Promise<void> {
    for await (const line of toLines(child.stdout)) {
      const kind = /"kind":"(.*?)"/.exec(line)?.[1] ?? line;
      this.logged.set(kind, (this.logged.get(kind) ?? 0) + 1);
      if (kind === "listening") listening.resolve();
    }
    this.#child = undefined;
    listening.reject(new Error(`${this.id} has ended before it took requests`));
  }
}

/** A port below those that the system gives to connections, so that none takes it while the node is away. */
function freePort(): number {
  for (;;) {
    try {
      using listener = Deno.listen({ hostname: "127.0.0.1", port: 20_000 + Math.floor(Math.random() * 10_000) });
      return listener.addr.port;
    } catch (error) {
      if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    }
  }
}
