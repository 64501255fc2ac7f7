/**
 * The processes of the benchmarks that compare Cinema with other libraries on Node.js.
 *
 * @module
 */

import type { Project } from "../../tests/runtimes/project.ts";
import { linesOf } from "../peers/lines.ts";

/** A project's `side.ts`, which answers each line of JSON on its input with one line. */
export class Side<Order, Usage> implements AsyncDisposable {
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #output: AsyncIterator<string>;

  constructor({ folder, env }: Project, args: readonly string[]) {
    // On a busy machine, V8's own threads would be late with optimized code, and add noise.
    const options = { args: ["--single-threaded", "side.ts", ...args], cwd: folder, env };
    this.#child = new Deno.Command("node", { ...options, stdin: "piped", stdout: "piped" }).spawn();
    this.#input = this.#child.stdin.getWriter();
    this.#output = linesOf(this.#child.stdout);
  }

  async obey(order: Order): Promise<Usage> {
    await this.#input.write(new TextEncoder().encode(`${JSON.stringify(order)}\n`));
    const { done, value } = await this.#output.next();
    if (done) throw new Error("A process has ended early, and said why above");
    return JSON.parse(value);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([this.#input.close()]);
    await this.#child.status;
  }
}

/** Two free ports on loopback. */
export function freePorts(): string[] {
  using first = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  using second = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  return [`${first.addr.port}`, `${second.addr.port}`];
}
