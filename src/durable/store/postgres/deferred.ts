/**
 * What only an open `PostgresStore` needs. `open` imports it, so that programs with another store start sooner.
 * @module
 */

export { checkClient, clientFrom } from "./client_check.ts";
export { Database } from "./database.ts";
export { PostgresEngine } from "./engine.ts";
export { exportStream } from "./export.ts";
export { compact } from "./housekeeping.ts";
export { importLines } from "./import.ts";
