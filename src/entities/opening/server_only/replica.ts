/**
 * The only import of `cluster/` from `src/`, needed for `postgres://` URLs. The adjacent `package.json` excludes this
 * file from browser bundles, which could not resolve the Node.js modules that the cluster imports.
 * @module
 */

export { openReplica } from "../../replica/replica.ts";
