/**
 * Runs `deno pack` and `deno publish --dry-run`. A later Deno than the pinned one downloads a further tool for these
 * commands, whose output is untested.
 *
 * @module
 */

const PINNED_DENO = "2.9.6";

/** Runs a command of this Deno. A later Deno leaves it to the pinned one, unless there is no `npx` to install that. */
export async function runPinnedDeno(cwd: URL, args: readonly string[]): Promise<Deno.CommandOutput> {
  const options = { cwd, stdin: "null", env: { NO_COLOR: "1", DENO_NO_UPDATE_CHECK: "1" } } as const;
  if (Deno.version.deno.localeCompare(PINNED_DENO, "en", { numeric: true }) > 0) {
    try {
      return await new Deno.Command("npx", { ...options, args: ["--yes", `deno@${PINNED_DENO}`, ...args] }).output();
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
  }
  return await new Deno.Command(Deno.execPath(), { ...options, args: [...args] }).output();
}
