/**
 * The way to the PostgreSQL client alone, for a program that only calls. Bundles for browsers leave it out too.
 * @module
 */

export { connectTo } from "../../../../cluster/database_url.ts";
