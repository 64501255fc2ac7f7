/**
 * Runs a node in its own process for the demo.
 *
 * @module
 */

import { toLines } from "../support/to_lines.ts";
import { kill } from "../support/kill.ts";

const MAIN = new URL("./main.ts", import.meta.url).href;

/** A timeout that no step of the demo should reach. */
const PATIENCE_MS = 20_000;

/** Shows what a node prints, and waits for certain lines. */
export class Terminal {
  readonly id: string;
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #lines: string[] = [];
  readonly #shown: Promise<void>;
  #wake: () => void = () => {};
  #seen = 0;

  /** The URL of the database is not shown, because it may contain a password. */
  constructor(id: string, args: readonly string[], database: string | undefined) {
    this.id = id;
    console.log(`\n$ deno run --allow-net examples/distributed_kv/main.ts ${[id, ...args].join(" ")}`);
    this.#child = new Deno.Command(Deno.execPath(), {
      args: [
        "run",
        "--quiet",
        "--allow-net",
        MAIN,
        id,
        ...args,
        ...database === undefined ? [] : ["--database", database],
      ],
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    this.#input = this.#child.stdin.getWriter();
    this.#shown = this.#show();
  }

  /** The port that the node has printed. */
  get port(): number {
    return Number(/listening on \S+:(\d+)/.exec(this.#lines.join("\n"))?.[1]);
  }

  /** Types a line, and waits for the answer. */
  async type(line: string, expected: string): Promise<void> {
    console.log(`\n${this.id}> ${line}`);
    this.#seen = this.#lines.length;
    await this.#input.write(new TextEncoder().encode(`${line}\n`));
    await this.until(expected);
  }

  /** Waits for a line that contains the text, and returns that line. */
  async until(text: string): Promise<string> {
    const deadline = setTimeout(() => {
      console.error(`Gave up: ${this.id} never said "${text}"`);
      Deno.exit(1);
    }, PATIENCE_MS);
    for (;;) {
      const found = this.#lines.slice(this.#seen).find((line) => line.includes(text));
      if (found !== undefined) {
        clearTimeout(deadline);
        return found;
      }
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }

  /** Ends the process with `kill -9`, so the node cannot tell the others. */
  async kill(): Promise<void> {
    console.log(`\n$ kill -9 ${this.id}`);
    await kill(this.#child);
  }

  /** Leaves, and waits for the end of the process. */
  async leave(): Promise<void> {
    await this.type("leave", "Leaving");
    await this.#input.close();
    await this.#child.status;
    await this.#shown;
  }

  /** Ignores the output so far. */
  mark(): void {
    this.#seen = this.#lines.length;
  }

  async #show(): Promise<void> {
    for await (const line of toLines(this.#child.stdout)) {
      // A node's own reports already begin with its name.
      console.log(line.startsWith("[") ? line : `         ${line}`);
      this.#lines.push(line);
      this.#wake();
    }
  }
}
