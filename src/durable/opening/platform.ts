/**
 * What opening a path or a URL needs beyond the web's standards. The rest of the entities can do without it.
 * @module
 */

import type { OpenReplica } from "./parts.ts";

export type { ClusterNode } from "../../../cluster/mod.ts";
export { SqliteStore } from "../store/sqlite/store.ts";

/** Loads the cluster and the PostgreSQL client, which a program on SQLite never needs. */
export async function loadReplica(): Promise<OpenReplica> {
  return (await import("../../../cluster/replica.ts")).openReplica;
}
