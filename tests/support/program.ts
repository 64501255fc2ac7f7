import { toLines } from "./to_lines.ts";
import { HANG_MS } from "./patience.ts";
import { kill } from "../../examples/support/kill.ts";

const ROOT = new URL("../../", import.meta.url);

/** The exit code and output of a program. */
export interface Result {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A program's working directory, by default the repository root, and additional environment variables. */
interface Surroundings {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** The path of a Node.js, which then gets the arguments instead of `deno run`. */
  readonly node?: string | undefined;
}

/** Builds the `deno run` command with which a user would start an example. */
function command(given: readonly (string | Surroundings)[], stdin: "null" | "piped"): Deno.Command {
  const args = given.filter((arg) => typeof arg === "string");
  const { cwd, env, node } = given.find((arg) => typeof arg !== "string") ?? {};
  // Deno finds no configuration for a data URL. It would compile the library again, and once more for the next program.
  const config = cwd === undefined && args.some((arg) => arg.startsWith("data:")) ? ["--config=deno.json"] : [];
  return new Deno.Command(node ?? Deno.execPath(), {
    args: node === undefined ? ["run", ...config, ...args] : args,
    cwd: cwd ?? ROOT,
    env: { NO_COLOR: "1", DENO_NO_PROMPT: "1", DENO_NO_UPDATE_CHECK: "1", ...env },
    stdin,
    stdout: "piped",
    stderr: "piped",
    signal: AbortSignal.timeout(HANG_MS),
  });
}

/** Runs a program to its end. Takes the same arguments as {@linkcode Program}. */
export async function runProgram(...args: (string | Surroundings)[]): Promise<Result> {
  const { code, stdout, stderr } = await command(args, "null").output();
  return { code, stdout: new TextDecoder().decode(stdout), stderr: new TextDecoder().decode(stderr) };
}

/** A program that runs until it is told to end; `await using` kills what is left of it. */
export class Program implements AsyncDisposable {
  readonly lines: string[] = [];
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #reading: Promise<[void, string]>;
  #wake: () => void = () => {};
  #seen = 0;
  #isOver = false;

  /** Takes the arguments of `deno run`, and optionally an object with `cwd`, `env` and `node`. */
  constructor(...args: (string | Surroundings)[]) {
    this.#child = command(args, "piped").spawn();
    this.#input = this.#child.stdin.getWriter();
    this.#reading = Promise.all([this.#read(), new Response(this.#child.stderr).text()]);
  }

  /** Writes a line to standard input. */
  async type(line: string): Promise<void> {
    await this.#input.write(new TextEncoder().encode(`${line}\n`));
  }

  /** Waits for the next output line that contains `text`, and consumes all lines up to it. */
  async until(text: string): Promise<string> {
    for (;;) {
      while (this.#seen < this.lines.length) {
        const line = this.lines[this.#seen++]!;
        if (line.includes(text)) return line;
      }
      if (this.#isOver) throw new Error(`It never said "${text}":\n${this.lines.join("\n")}`);
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }

  signal(name: Deno.Signal): void {
    this.#child.kill(name);
  }

  /** Waits for the program to exit, and returns its exit code and output. */
  async ended(): Promise<Result> {
    const [{ code }, [, stderr]] = await Promise.all([this.#child.status, this.#reading]);
    return { code, stdout: this.lines.join("\n"), stderr };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await kill(this.#child);
    await this.#input.close().catch(() => "It is gone already");
    await this.ended();
  }

  async #read(): Promise<void> {
    for await (const line of toLines(this.#child.stdout)) {
      this.lines.push(line);
      this.#wake();
    }
    this.#isOver = true;
    this.#wake();
  }
}
