/**
 * The platform of Deno, Node.js and Bun.
 * @module
 */

// deno-lint-ignore-file no-process-global -- Bundlers would try to resolve an import of `node:process`.

import { SqliteStore } from "../../store/sqlite/store.ts";
import type { Platform } from "./platform.ts";
import { importOutside } from "../../base/platform/async_context.ts";

export const platform: Platform = {
  openSqlite: (path) => SqliteStore.open(path),
  // Each must be a single `import()`. Rollup lets a lazy chunk of a lazy chunk import the program's entry, which then
  // hangs if it awaits `open` at its top level.
  loadReplica: async () => unlessLeftOut((await importOutside(() => import("./server_only/replica.ts"))).openReplica),
  loadPostgres: async () => unlessLeftOut((await importOutside(() => import("./server_only/postgres.ts"))).connectTo),
  absolutePath: (path) => process.getBuiltinModule("node:path").resolve(path),
  isNextBuild() {
    const variable = "NEXT_PHASE";
    if (!mayReadEnv(variable)) return false;
    const phase = typeof Deno === "undefined" ? globalThis.process?.env[variable] : Deno.env.get(variable);
    return phase === "phase-production-build";
  },
  isNextProduction() {
    // Next.js defines this global. Its environment variables are not enough, because child processes inherit them.
    if (!("AsyncLocalStorage" in globalThis) || globalThis.process === undefined) return false;
    if (!["NEXT_RUNTIME", "NODE_ENV", "__NEXT_DEV_SERVER"].every(mayReadEnv)) return false;
    // The Next.js bundler inlines these exact expressions, so this also works in a standalone or custom server.
    return process.env["NEXT_RUNTIME"] === "nodejs" && process.env["NODE_ENV"] === "production" &&
      !process.env["__NEXT_DEV_SERVER"];
  },
};

/** Checks an export of `server_only/`, whose modules are empty in a bundle for browsers. */
function unlessLeftOut<T>(exported: T | undefined): T {
  if (exported !== undefined) return exported;
  throw new Error("Cannot open a PostgreSQL URL in a bundle for browsers: build it for Node.js");
}

/** Whether an environment variable can be read without a Deno permission prompt, which SQLite users must not get. */
function mayReadEnv(variable: string): boolean {
  return typeof Deno === "undefined" || Deno.permissions.querySync({ name: "env", variable }).state === "granted";
}
