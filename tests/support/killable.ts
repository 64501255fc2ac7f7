// Processes that are killed while they work.

import { assertEquals } from "@std/assert";
import { kill } from "../../examples/support/kill.ts";

const ROOT = new URL("../../", import.meta.url);

/** How long a process may run before the watchdog kills it. */
const LIFE_MAX_MS = 60_000;

export interface KillableOptions {
  readonly program: URL;
  /** The permission flags for `deno run`. */
  readonly rights: readonly string[];
  /** The program's argument, which is passed as JSON. */
  readonly argument: unknown;
  /** Whether the process must exit successfully by itself. Otherwise the test must kill it. */
  readonly isLast: boolean;
  /** The lines that the process may write to stderr. Any other fails the test. */
  readonly expectedErrors?: ReadonlySet<string>;
}

/** Runs a process, calls `heard` with each output line and a kill function, and asserts how the process ended. */
export async function runKillable(
  { program, rights, argument, isLast, expectedErrors }: KillableOptions,
  heard: (line: string, kill: () => void) => void,
): Promise<void> {
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "--quiet", "--no-check", ...rights, program.href, JSON.stringify(argument)],
    cwd: ROOT,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  let killed: Promise<boolean> | undefined;
  const end = () => void (killed ??= kill(child));
  const watchdog = setTimeout(end, LIFE_MAX_MS);
  const errors = new Response(child.stderr).text();
  let rest = "";
  for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines) heard(line, end);
  }
  clearTimeout(watchdog);
  assertLogsOnly(await errors, expectedErrors);
  const { success } = await child.status;
  assertEquals({ success, wasKilled: await killed ?? false }, { success: isLast, wasKilled: !isLast });
}

/** Fails if the log of a process has a line that is not expected. A line may end with a count of its repeats. */
export function assertLogsOnly(log: string, expected: ReadonlySet<string> = new Set()): void {
  const lines = log.replaceAll(/ \[\d+ more like this, \d+ in all\]$/gm, "").split("\n");
  assertEquals(lines.filter((line) => line !== "" && !expected.has(line)), []);
}
