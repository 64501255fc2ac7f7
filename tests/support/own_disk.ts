// Runs programs with a small or read-only disk, in a temporary mount namespace. Requires Linux and root.

import type { Result } from "./program.ts";
import { HANG_MS } from "./patience.ts";

const ROOT = new URL("../../", import.meta.url);

/** Whether this machine can mount a private disk. Tests that need one are skipped otherwise. */
export const hasOwnDisks: boolean = Deno.build.os === "linux" && canMount();

function canMount(): boolean {
  try {
    const script = "mount -t tmpfs -o size=64k tmpfs /mnt";
    return new Deno.Command("unshare", { args: ["--mount", "sh", "-c", script], stderr: "null" }).outputSync().success;
  } catch {
    return false;
  }
}

/** Runs source text with the given permissions. `before` is a shell command to run first, in a new mount namespace. */
export async function runText(text: string, permissions: readonly string[], before?: string): Promise<Result> {
  const deno = [Deno.execPath(), "run", "--quiet", "--no-check", ...permissions, "-"];
  const args = before === undefined
    ? deno
    : ["unshare", "--mount", "sh", "-c", `${before} && exec "$@"`, "sh", ...deno];
  const child = new Deno.Command(args[0]!, {
    args: args.slice(1),
    cwd: ROOT,
    env: { NO_COLOR: "1", DENO_NO_PROMPT: "1", DENO_NO_UPDATE_CHECK: "1" },
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
    signal: AbortSignal.timeout(HANG_MS),
  }).spawn();
  const writer = child.stdin.getWriter();
  await writer.write(new TextEncoder().encode(text));
  await writer.close();
  const { code, stdout, stderr } = await child.output();
  return { code, stdout: new TextDecoder().decode(stdout), stderr: new TextDecoder().decode(stderr) };
}
