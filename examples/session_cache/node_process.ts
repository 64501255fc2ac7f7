/**
 * Runs a node of the session cache in its own process, and sends it commands.
 * @module
 */

import { toLines } from "../support/to_lines.ts";
import { kill } from "../support/kill.ts";

/** The settings of a node. */
export interface NodeOptions {
  readonly secret: string;
  /** The address of a running node, or `undefined` for the first node. */
  readonly seed?: string;
}

export class NodeProcess {
  readonly id: string;
  /** Where others reach it. */
  addr = "";
  readonly #process: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #output: ReadableStreamDefaultReader<string>;

  private constructor(id: string, process: Deno.ChildProcess) {
    this.id = id;
    this.#process = process;
    this.#input = process.stdin.getWriter();
    this.#output = toLines(process.stdout).getReader();
  }

  /** Resolves when the node has joined. Secrets go into the environment, because other users can see arguments. */
  static async start(id: string, { secret, seed }: NodeOptions): Promise<NodeProcess> {
    const file = new URL("node.ts", import.meta.url).href;
    const process = new Deno.Command(Deno.execPath(), {
      args: [
        "run",
        "--quiet",
        "--allow-net",
        "--allow-env=SESSION_SECRET",
        file,
        id,
        ...seed === undefined ? [] : [seed],
      ],
      env: { SESSION_SECRET: secret },
      stdin: "piped",
      stdout: "piped",
    });
    const node = new NodeProcess(id, process.spawn());
    node.addr = (await node.#answer()).split(" ").at(-1)!;
    return node;
  }

  /** Runs a command, and prints the result. */
  async command(line: string): Promise<void> {
    await this.#input.write(new TextEncoder().encode(`${line}\n`));
    console.log(`  ${this.id}> ${line}: ${await this.#answer()}`);
  }

  /** Closes its input, so that it hands its sessions over and exits. */
  async leave(): Promise<void> {
    await this.#input.close();
    const { value } = await this.#output.read();
    if (value !== undefined) console.log(`  ${this.id}: ${value}`);
    await this.#process.status;
  }

  /** Makes it hang, with its connections still open. */
  async freeze(): Promise<void> {
    await this.#input.write(new TextEncoder().encode("freeze\n"));
    await this.#answer();
  }

  /** Ends it with `kill -9`. */
  async kill(): Promise<void> {
    await kill(this.#process);
  }

  async #answer(): Promise<string> {
    const { value } = await this.#output.read();
    if (value === undefined) throw new Error(`${this.id} has ended`);
    return value;
  }
}
