/**
 * The shell command of `guide/recipes/streams.md`, for every runtime on Linux and macOS.
 *
 * The `signal` of `spawn` would kill only the shell, and not its commands. So the shell gets a process group.
 *
 * @module
 */

import { spawn } from "node:child_process";
import process from "node:process";

export async function* outputOf(command: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  signal.throwIfAborted();
  const shell = spawn("sh", ["-c", command], { detached: true, stdio: ["ignore", "pipe", "ignore"] });
  const ended = new Promise((resolve) => shell.on("error", resolve).on("close", resolve));
  function kill(): void {
    try {
      process.kill(-shell.pid!, "SIGKILL"); // on Deno, this needs --allow-run without a list of programs
    } catch (error) {
      if ((error as { code?: string }).code !== "ESRCH") console.error(error); // ESRCH: the group has already ended
    }
  }
  signal.addEventListener("abort", kill);
  ended.then(() => signal.removeEventListener("abort", kill));
  yield* shell.stdout;
  const result = await ended; // an error, or the exit code
  signal.throwIfAborted();
  if (result !== 0) throw new Error("The command has failed", { cause: result });
}
