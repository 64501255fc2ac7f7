/**
 * The way from durable actors to the cluster and the PostgreSQL client. The `package.json` beside it tells bundlers to
 * leave it out for a browser, where they could not resolve the modules of Node.js that those import.
 * @module
 */

export { openReplica } from "../../../../cluster/replica.ts";
