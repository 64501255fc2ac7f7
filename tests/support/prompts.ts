/**
 * Finds the permissions that Deno would ask for in a terminal. Tests have no terminal, so Deno refuses them in silence,
 * and code that catches the refusal passes its tests.
 *
 * Only the environment and system information are checked, because Deno also logs a "write" for a plain read.
 *
 * @module
 */

import { assertEquals } from "@std/assert";

/** Records the permission checks of one process. Disposing of it throws if Deno would have prompted. */
export interface PromptAudit extends Disposable {
  /** The variables to start the process with. A Deno process that inherits them starts the record anew. */
  readonly env: { readonly DENO_AUDIT_PERMISSIONS: string };
}

/** Starts the audit of a command that has these arguments. The test needs the permissions to read and to write. */
export function forbidPrompts(args: readonly string[]): PromptAudit {
  const path = Deno.makeTempFileSync({ prefix: "cinema_permissions_" });
  return {
    env: { DENO_AUDIT_PERMISSIONS: path },
    [Symbol.dispose](): void {
      const checks = Deno.readTextFileSync(path).matchAll(/"permission":"(env|sys)","value":(?:"(.*?)")?/g);
      Deno.removeSync(path);
      const prompts = checks
        .filter(([, permission, name]) => !args.some((arg) => covers(arg, permission!, name)))
        .map(([, permission, name]) => `${permission} ${name ?? "(all)"}`);
      assertEquals([...new Set(prompts)], [], `In a terminal, Deno would stop and ask: ${args.join(" ")}`);
    },
  };
}

/** Whether an argument answers a check. A check without a name is for the whole permission. */
function covers(arg: string, permission: string, name: string | undefined): boolean {
  if (/^-[A-Z]+$/.test(arg)) return arg.includes("A") || arg.includes(permission[0]!.toUpperCase());
  const [flag, names] = arg.split("=");
  if (flag !== "--allow-all" && flag !== `--allow-${permission}` && flag !== `--ignore-${permission}`) return false;
  return names === undefined || name !== undefined && names.split(",").includes(name);
}
