// Other processes that use the file of a store: the sqlite3 shell, and a second program. They start on every runtime.

import { spawn } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { isWindows } from "../../../support/posix.ts";

const isDeno = "Deno" in globalThis;

/** A process that reads lines from its input. Where there is `sh`, its errors are part of its output. */
export class Neighbour {
  #output = "";
  #changed = Promise.withResolvers<void>();
  #hasEnded = false;
  readonly #write: (text: string) => unknown;
  readonly #close: () => unknown;
  readonly #ended: Promise<unknown>;

  constructor(...command: string[]) {
    const [program = "", ...args] = isWindows ? command : ["sh", "-c", 'exec "$@" 2>&1', "sh", ...command];
    let chunks: AsyncIterable<Uint8Array>;
    let exited: Promise<unknown>;
    // On Deno, `node:child_process` needs the permission to read the environment.
    if (isDeno) {
      const child = new Deno.Command(program, { args, stdin: "piped", stdout: "piped" }).spawn();
      const writer = child.stdin.getWriter();
      this.#write = (text) => writer.write(new TextEncoder().encode(text));
      this.#close = () => writer.close();
      [chunks, exited] = [child.stdout, child.status];
    } else {
      const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
      this.#write = (text) => child.stdin.write(text);
      this.#close = () => child.stdin.end();
      [chunks, exited] = [child.stdout, new Promise((resolve) => child.on("exit", resolve))];
    }
    this.#ended = Promise.all([this.#collect(chunks), exited]);
  }

  /** Has the shell run a line, and returns what it prints. */
  async ask(line: string): Promise<string> {
    await this.#write(`${line}\n.print ~\n`);
    while (!this.#output.endsWith("~\n") && !this.#hasEnded) await this.#changed.promise;
    const answer = this.#output.replace(/~\n$/, "").trim();
    this.#output = "";
    return answer;
  }

  /** Closes the input, and returns the rest of the output. */
  async end(input?: string): Promise<string> {
    if (input !== undefined) await this.#write(input);
    await this.#close();
    await this.#ended;
    return this.#output.trim();
  }

  async #collect(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    for await (const chunk of chunks) {
      this.#output += decoder.decode(chunk, { stream: true });
      this.#changed.resolve();
      this.#changed = Promise.withResolvers();
    }
    this.#hasEnded = true;
    this.#changed.resolve();
  }
}

/** Runs commands in the sqlite3 shell, and returns what it prints. */
export function shell(path: string, ...commands: string[]): Promise<string> {
  return new Neighbour("sqlite3", path, ...commands).end();
}

/** Whether another process sees a lock on the file. Without one, it would assume that it is the only user. */
export async function isLocked(path: string): Promise<boolean> {
  const output = await shell(path, "pragma locking_mode = exclusive; select count(*) from shard");
  return output.includes("database is locked");
}

/** Has another process open the store and add 1 to an account. Returns the total, or the reason of the refusal. */
export function addInSecondProcess(path: string): Promise<string> {
  const flags = isDeno ? ["run", "--quiet", "--no-check", "--allow-read", "--allow-write"] : ["--no-warnings"];
  const program = fileURLToPath(new URL("./second_process.ts", import.meta.url));
  return new Neighbour(process.execPath, ...flags, program, path).end();
}

const hasShell = await findShell();

async function findShell(): Promise<boolean> {
  if (isDeno && Deno.permissions.querySync({ name: "run" }).state !== "granted") return false;
  return !isWindows && await new Neighbour("sh", "-c", "command -v sqlite3").end() !== "";
}

/** Registers a test that needs the sqlite3 shell. Without one it is skipped, and its name says why. */
export function testWithShell(name: string, fn: () => Promise<void>): void {
  Deno.test({ name: hasShell ? name : `${name} (skipped: needs sh and the sqlite3 shell)`, ignore: !hasShell, fn });
}
