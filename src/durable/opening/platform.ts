/**
 * What opening a path or a URL needs beyond the web's standards. The rest of the entities can do without it.
 * @module
 */

// deno-lint-ignore-file no-process-global -- Bundlers would try to resolve an import of `node:process`.

import type { OpenReplica } from "./parts.ts";

export type { ClusterNode } from "../../../cluster/mod.ts";
export { SqliteStore } from "../store/sqlite/store.ts";

/** Loads the cluster and the PostgreSQL client, which a program on SQLite never needs. */
export async function loadReplica(): Promise<OpenReplica> {
  const { openReplica } = await import("./server_only/replica.ts");
  if (openReplica !== undefined) return openReplica;
  throw new Error("Cannot open a PostgreSQL URL in a bundle for browsers: build it for Node.js");
}

/** Resolves a path against the working directory, without a look at the file. */
export function absolutePath(path: string): string {
  return process.getBuiltinModule("node:path").resolve(path);
}

/** Whether this process runs the program's modules only for `next build`. It never asks for a permission. */
export function isNextBuild(): boolean {
  const variable = "NEXT_PHASE";
  if (typeof Deno !== "undefined" && Deno.permissions.querySync({ name: "env", variable }).state !== "granted") {
    return false;
  }
  return globalThis.process?.env[variable] === "phase-production-build";
}
