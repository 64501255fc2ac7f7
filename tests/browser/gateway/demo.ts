/**
 * The web demo in a process of its own.
 * @module
 */

import { freePort } from "../../../.tools/postgres/server.ts";
import { Program } from "../../support/program.ts";

/** The demo with an empty store. `await using` ends its processes and removes the store. */
export class Demo implements AsyncDisposable {
  readonly #stack = new AsyncDisposableStack();
  readonly port: number = freePort();
  readonly #folder = this.#stack.adopt(Deno.makeTempDirSync(), (folder) => Deno.remove(folder, { recursive: true }));
  readonly url: string = `http://127.0.0.1:${this.port}/`;

  /** Starts a process on the demo's port and store. */
  start(): Program {
    const flags = ["--quiet", "--config=examples/web/deno.json", "--allow-net", "--allow-read"];
    const script = ["examples/web/main.ts", `${this.port}`, `${this.#folder}/web.db`];
    return this.#stack.use(new Program(...flags, `--allow-write=${this.#folder}`, ...script));
  }

  /** Starts a process, and waits until it listens. */
  async launch(): Promise<Program> {
    const program = this.start();
    await program.until("Open http://");
    return program;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }
}
