/**
 * The PostgreSQL store, which has its own module so that a bundler can split it off.
 * @module
 */

export { PostgresStore, type PostgresStoreOptions } from "./store.ts";
