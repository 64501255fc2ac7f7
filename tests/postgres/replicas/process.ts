/**
 * Processes of `program.ts`.
 *
 * @module
 */

import { assert } from "@std/assert";
import { toLines } from "../../support/to_lines.ts";
import type { Setup } from "./program.ts";

/** Enough keys that each of a few replicas owns some. */
export const KEYS: readonly string[] = Array.from({ length: 40 }, (_, n) => `${n}`);

/** One process. `await using` kills it. */
export class Replica implements AsyncDisposable {
  /** Where its node listens. */
  addr: string | undefined;
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #lines: AsyncIterator<string>;
  #hasEnded = false;

  private constructor([program, ...args]: readonly string[]) {
    this.#child = new Deno.Command(program!, { args, stdin: "piped", stdout: "piped" }).spawn();
    this.#child.status.then(() => this.#hasEnded = true);
    this.#input = this.#child.stdin.getWriter();
    this.#lines = toLines(this.#child.stdout)[Symbol.asyncIterator]();
  }

  /** Resolves when its entities are open. If that fails, it must end by itself, and this rejects with its error. */
  static async start(
    setup: Setup,
    onHost = (command: readonly string[]): readonly string[] => command,
  ): Promise<Replica> {
    const [config, program] = ["../deno.json", "program.ts"].map((path) => `${import.meta.dirname}/${path}`);
    const flags = ["--quiet", "--allow-net", "--allow-env", "--config", config!];
    const replica = new Replica(onHost([Deno.execPath(), "run", ...flags, program!, JSON.stringify(setup)]));
    const { addr, error } = await replica.#read<{ addr?: string; error?: string }>();
    replica.addr = addr;
    if (error === undefined) return replica;
    await replica.stop();
    throw new Error(error);
  }

  /** Adds 1 to each of the `KEYS`. The result has a total, or the outcome and text of an error, for each. */
  add(): Promise<(number | string)[]> {
    return this.#ask(KEYS);
  }

  /** The addresses of the members that are up. */
  members(): Promise<string[]> {
    return this.#ask("members");
  }

  /** The kinds of the events that its entities have reported. */
  events(): Promise<string[]> {
    return this.#ask("events");
  }

  /** Closes its entities with a timeout of 2 s, while a call to each of the `KEYS` is in flight. */
  close(): Promise<{ ms: number; replies: (number | string)[]; codes: string[] }> {
    return this.#ask({ closeDuring: KEYS });
  }

  /** Lets it close its entities, after which nothing may keep it running. */
  async stop(): Promise<void> {
    await this.#input.close();
    assert((await this.#child.status).success);
    await this.#lines.return?.();
  }

  signal(name: Deno.Signal): void {
    this.#child.kill(name);
  }

  async kill(): Promise<void> {
    if (this.#hasEnded) return;
    this.#child.kill("SIGKILL");
    await this.stop().catch(() => "It was killed");
    await this.#lines.return?.();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }

  async #ask<T>(command: unknown): Promise<T> {
    await this.#input.write(new TextEncoder().encode(`${JSON.stringify(command)}\n`));
    return await this.#read();
  }

  async #read<T>(): Promise<T> {
    const { done, value } = await this.#lines.next();
    assert(!done, "The process has ended");
    return JSON.parse(value);
  }
}

/** What `add` gives when it is called for the `n`th time. */
export function totals(n: number): number[] {
  return KEYS.map(() => n);
}
