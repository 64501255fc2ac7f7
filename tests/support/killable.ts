// Processes that are killed while they work.

import { assertEquals } from "@std/assert";

const ROOT = new URL("../../", import.meta.url);

/** How long a process may run, should nobody kill it. */
const LIFE_MAX_MS = 60_000;

export interface KillableOptions {
  readonly program: URL;
  /** What it may do, as flags of `deno run`. */
  readonly rights: readonly string[];
  /** What it is told, as JSON. */
  readonly argument: unknown;
  /** Whether it comes to its end by itself, and is killed only otherwise. */
  readonly isLast: boolean;
}

/** Runs a process, and gives its lines to `heard` with a way to kill it. Resolves when it has ended as it should. */
export async function runKillable(
  { program, rights, argument, isLast }: KillableOptions,
  heard: (line: string, kill: () => void) => void,
): Promise<void> {
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "--quiet", "--no-check", ...rights, program.pathname, JSON.stringify(argument)],
    cwd: ROOT,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const kill = () => {
    try {
      child.kill("SIGKILL");
    } catch {
      // It has ended by itself, which the code below finds.
    }
  };
  const watchdog = setTimeout(kill, LIFE_MAX_MS);
  const errors = new Response(child.stderr).text();
  let rest = "";
  for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines) heard(line, kill);
  }
  clearTimeout(watchdog);
  // Some orders are meant to fail, which is logged.
  const unexpected = (await errors).replaceAll(/^Workflow \/order\/\S+ has failed: .*\n/gm, "");
  assertEquals([(await child.status).signal === null ? "" : "killed", unexpected], [isLast ? "" : "killed", ""]);
}
