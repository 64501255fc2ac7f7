/**
 * One process of the soak `bad-day`, from outside.
 *
 * @module
 */

import { toLines } from "../../support/to_lines.ts";

/** A replica's share of the whole backlog would not fit into this. */
export const HEAP_MB = 128;
const RUN = ["run", "--quiet", "--no-check", "--allow-all", "--config", "tests/postgres/deno.json"];

/** Runs `program.ts`. */
export class Replica implements Disposable {
  /** Its address, once it is ready. */
  readonly url: Promise<string>;
  readonly #child: Deno.ChildProcess;
  readonly #ended: Promise<void>;
  #phase: "running" | "closing" | "ended" = "running";

  /** `hear` gets the first word and the rest of each line that it prints, and `"died"` if it does. */
  constructor(args: readonly string[], hear: (code: string, text: string) => void) {
    this.#child = new Deno.Command(Deno.execPath(), {
      args: [...RUN, `--v8-flags=--max-old-space-size=${HEAP_MB}`, `${import.meta.dirname}/program.ts`, ...args],
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    const { promise, resolve } = Promise.withResolvers<string>();
    this.url = promise;
    this.#ended = this.#read((code, text) => code === "ready" ? resolve(text) : hear(code, text));
  }

  /** Starts jobs all at once. Returns `"accepted"` for each, or the outcome of its error. */
  async start(keys: readonly string[]): Promise<string[]> {
    return await (await fetch(await this.url, { method: "POST", body: JSON.stringify(keys) })).json();
  }

  /** What Prometheus would scrape. */
  async metrics(): Promise<string> {
    return await (await fetch(`${await this.url}/metrics`)).text();
  }

  /** Shuts it down gracefully. */
  async close(): Promise<void> {
    this.#phase = "closing";
    await this.#child.stdin.close();
    await this.#ended;
  }

  [Symbol.dispose](): void {
    if (this.#phase !== "ended") this.#child.kill("SIGKILL");
    this.#phase = "ended";
  }

  async #read(hear: (code: string, text: string) => void): Promise<void> {
    for await (const line of toLines(this.#child.stdout)) {
      const [code = "", ...words] = line.split(" ");
      hear(code, words.join(" "));
    }
    const { success, code, signal } = await this.#child.status;
    const hasDied = this.#phase === "running" || (this.#phase === "closing" && !success);
    this.#phase = "ended";
    if (hasDied) hear("died", `A replica has exited with ${signal ?? code}`);
  }
}
