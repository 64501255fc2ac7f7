/**
 * The only import of `cluster/` from `src/`, needed for `postgres://` URLs. The adjacent `package.json` excludes this
 * file from browser bundles, which could not resolve the Node.js modules that the cluster imports.
 * @module
 */

import type { Platform } from "../platform.ts";

export const loaders: Pick<Platform, "loadReplica" | "loadPostgres"> = {
  loadReplica: async () => (await import("../../replica/replica.ts")).openReplica,
  loadPostgres: () => import("../../replica/database_url.ts"),
};
