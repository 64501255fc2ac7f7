/**
 * Runs what the first argument of a task chooses, as in `deno task soak cluster 20`, or lists the choices.
 *
 * @module
 */

import { BENCHMARKS, DEFAULT_BENCHMARKS } from "./benchmarks.ts";
import type { Choices } from "./choice.ts";
import { GENERATORS } from "./generate.ts";
import { SLOW_TESTS } from "./slow_tests.ts";
import { SOAKS } from "./soak.ts";

const TASKS: Readonly<Record<string, Choices>> = {
  "bench": BENCHMARKS,
  "generate": GENERATORS,
  "soak": SOAKS,
  "test:slow": SLOW_TESTS,
};

/** Runs commands until one fails, and returns the exit code of the last one that ran. */
async function run(commands: readonly string[], extra: readonly string[]): Promise<number> {
  let child: Deno.ChildProcess | undefined;
  // A program that is interrupted may have servers to stop, so this process waits for it.
  const signals: Deno.Signal[] = Deno.build.os === "windows" ? [] : ["SIGINT", "SIGTERM"];
  for (const signal of signals) Deno.addSignalListener(signal, () => child?.kill(signal));
  for (const [index, command] of commands.entries()) {
    const args = [...command.split(" "), ...index === commands.length - 1 ? extra : []];
    child = new Deno.Command(Deno.execPath(), { args }).spawn();
    const { code } = await child.status;
    if (code !== 0) return code;
  }
  return 0;
}

function list(task: string, choices: Choices): string {
  const width = Math.max(...Object.keys(choices).map(({ length }) => length));
  const lines = Object.entries(choices).map(([name, { description }]) => `  ${name.padEnd(width)}  ${description}`);
  return [`Usage: deno task ${task} <choice> [arguments]`, "", ...lines].join("\n");
}

const [task = "", ...args] = Deno.args;
const [name = "", ...rest] = args;
const choices = TASKS[task]!;
if (Object.hasOwn(choices, name)) Deno.exit(await run(choices[name]!.commands, rest));
// Flags and paths are for `deno bench`.
if (task === "bench" && /^$|^-|[./]/.test(name)) Deno.exit(await run([DEFAULT_BENCHMARKS], args));
if (name !== "") console.error(`The task "${task}" has no choice "${name}".\n`);
console.error(list(task, choices));
Deno.exit(2);
