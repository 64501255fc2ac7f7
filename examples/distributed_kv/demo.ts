/**
 * Four processes of the store, played by a script: what one sets another gets; two are killed at once, and nothing is
 * lost; one of them comes back. `deno task demo:kv` runs it with a PostgreSQL of its own.
 *
 * With another one:
 *
 *     deno run --allow-run examples/distributed_kv/demo.ts postgres://me:secret@localhost/kv
 *
 * @module
 */

import { toLines } from "../to_lines.ts";

const MAIN = new URL("./main.ts", import.meta.url).href;
const [database] = Deno.args;
if (database === undefined) {
  console.error("Say which PostgreSQL keeps the values, or type: deno task demo:kv");
  Deno.exit(2);
}
const OPTIONS = ["--database", database];

/** Longer than anything here takes. */
const PATIENCE_MS = 20_000;

/** A node in a process of its own; what it prints is shown, and can be waited for. */
class Terminal {
  readonly id: string;
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #lines: string[] = [];
  readonly #shown: Promise<void>;
  #wake: () => void = () => {};
  #seen = 0;

  constructor(id: string, ...args: string[]) {
    this.id = id;
    console.log(`\n$ deno run --allow-net --ignore-env examples/distributed_kv/main.ts ${[id, ...args].join(" ")}`);
    this.#child = new Deno.Command(Deno.execPath(), {
      args: ["run", "--quiet", "--allow-net", "--ignore-env", MAIN, id, ...args, ...OPTIONS],
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    this.#input = this.#child.stdin.getWriter();
    this.#shown = this.#show();
  }

  /** Types a line, and waits for what comes of it. */
  async type(line: string, expected: string): Promise<void> {
    console.log(`\n${this.id}> ${line}`);
    this.#seen = this.#lines.length;
    await this.#input.write(new TextEncoder().encode(`${line}\n`));
    await this.until(expected);
  }

  /** Waits for a line with a text in it, and returns that line. */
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

  /** Ends the process as `kill -9` does: it cannot say goodbye. */
  async kill(): Promise<void> {
    console.log(`\n$ kill -9 ${this.id}`);
    this.#child.kill("SIGKILL");
    await this.#child.status;
  }

  /** Leaves, and waits for the end of the process. */
  async leave(): Promise<void> {
    await this.type("leave", "Leaving");
    await this.#input.close();
    await this.#child.status;
    await this.#shown;
  }

  /** From now on only what comes next counts. */
  mark(): void {
    this.#seen = this.#lines.length;
  }

  async #show(): Promise<void> {
    for await (const line of toLines(this.#child.stdout)) {
      // What a node says of its own accord has its name before it already.
      console.log(line.startsWith("[") ? line : `         ${line}`);
      this.#lines.push(line);
      this.#wake();
    }
  }
}

const start = performance.now();
const first = new Terminal("node-1", "--port", "0");
const seed = addressIn(await first.until("listening on"));
await first.until("ready");
const [second, third] = ["node-2", "node-3"].map((id) => new Terminal(id, seed, "--port", "0")) as [Terminal, Terminal];
let fourth = new Terminal("node-4", seed, "--port", "0");
const fourthPort = addressIn(await fourth.until("listening on")).split(":").at(-1)!;
await Promise.all([second, third, fourth].map((terminal) => terminal.until("ready")));

await second.type("set greeting Hello from the second node", "greeting =");
await third.type("get greeting", "Hello from the second node");
for (const [key, value] of [["tea", "green"], ["jam", "fig"], ["rum", "old"]]) {
  await third.type(`set ${key} ${value}`, "=");
}

console.log("\nTwo of four nodes are killed at once");
third.mark();
await Promise.all([second.kill(), fourth.kill()]);
await first.type("keys", "greeting");
await first.type("get greeting", "Hello from the second node");
await third.until("is down");
await third.type("set tea black", "tea = black");
await third.type("members", "down");

first.mark();
fourth = new Terminal("node-4", seed, "--port", fourthPort);
await fourth.until("ready");
await fourth.type("get tea", "black");

for (const terminal of [fourth, third, first]) await terminal.leave();
console.log(`\nThat took ${((performance.now() - start) / 1_000).toFixed(1)} s`);

/** The address in a line that has one. */
function addressIn(line: string): string {
  return /[\d.]+:\d+/.exec(line)![0];
}
