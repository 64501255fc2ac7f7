/**
 * Connects the command line to its process: arguments, environment, standard streams, signals and the exit code.
 *
 * It hands them to `run.ts`, so that tests need no process.
 * @module
 */

import { createReadStream } from "node:fs";
import process from "node:process";
import { isatty } from "node:tty";
import { systemClock } from "../../src/base/clock.ts";
import { ignore } from "../../src/base/waiting/ignore.ts";
import { setLogger } from "../../src/base/log.ts";
import { useStandIns } from "../../src/values/classes.ts";
import { codeOf, Interruption } from "./errors.ts";
import type { Outlet } from "./output/terminal.ts";
import { run } from "./run.ts";

/** Under `deno task`, one Ctrl-C can arrive twice. A signal this soon after the first counts as its copy. */
const SIGNAL_COPY_MS = 250;

/** Runs the command that the arguments name, and ends the process. */
export async function runProcess(): Promise<never> {
  const stop = new AbortController();
  let firstAt: number | undefined;
  for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => {
      const interruption = new Interruption(signal);
      firstAt ??= systemClock.now();
      // Whoever presses Ctrl-C twice does not want to wait for the clean-up.
      if (systemClock.now() - firstAt > SIGNAL_COPY_MS) process.exit(interruption.exitCode);
      stop.abort(interruption);
    });
  }
  useStandIns();
  const exitCode = await run(process.argv.slice(2), {
    env: process.env,
    // A terminal can be read again after Ctrl-D, as for a question that follows a typed value, but its stream cannot.
    stdin: () => process.stdin.readableEnded ? createReadStream("", { fd: 0, autoClose: false }) : process.stdin,
    isInteractive: isatty(0),
    stdout: outletOf(process.stdout),
    stderr: outletOf(process.stderr),
    signal: stop.signal,
    clock: systemClock,
    onWarning: (warn) => setLogger(({ message }) => warn(message)),
  });
  process.exit(exitCode);
}

function outletOf(stream: typeof process.stdout | typeof process.stderr): Outlet {
  stream.on("error", ignore("The callback of the write gets the same error"));
  return {
    columns: stream.isTTY ? stream.columns || 80 : undefined,
    write: (data) =>
      new Promise<void>((resolve, reject) => {
        stream.write(data, (error) => error ? reject(error) : resolve());
      }).catch((error) => {
        throw codeOf(error) === "EPIPE" ? new Interruption("SIGPIPE") : error;
      }),
  };
}
