/**
 * The only way from `src/` to `cluster/`, which a `postgres://` URL needs. The `package.json` beside it tells bundlers
 * to leave it out for a browser, where they could not resolve the modules of Node.js that the cluster imports.
 * @module
 */

import type { Platform } from "../platform.ts";

export const loaders: Pick<Platform, "loadReplica" | "loadPostgres"> = {
  loadReplica: async () => (await import("../../../../cluster/replica.ts")).openReplica,
  loadPostgres: () => import("../../../../cluster/database_url.ts"),
};
