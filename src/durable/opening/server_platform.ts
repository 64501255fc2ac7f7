/**
 * The platform of Deno, Node.js and Bun. Loading this module plugs it in.
 * @module
 */

// deno-lint-ignore-file no-process-global -- Bundlers would try to resolve an import of `node:process`.

import { SqliteStore } from "../store/sqlite/store.ts";
import { setPlatform } from "./platform.ts";

setPlatform({
  openSqlite: (path) => SqliteStore.open(path),
  async loadReplica() {
    const { openReplica } = await import("./server_only/replica.ts");
    if (openReplica !== undefined) return openReplica;
    throw new Error("Cannot open a PostgreSQL URL in a bundle for browsers: build it for Node.js");
  },
  absolutePath: (path) => process.getBuiltinModule("node:path").resolve(path),
  isNextBuild() {
    const variable = "NEXT_PHASE";
    // A program on SQLite must not be asked for this permission.
    const mayRead = typeof Deno === "undefined" ||
      Deno.permissions.querySync({ name: "env", variable }).state === "granted";
    return mayRead && globalThis.process?.env[variable] === "phase-production-build";
  },
});
