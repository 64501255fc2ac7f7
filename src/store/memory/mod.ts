/**
 * The store in memory, which has its own module so that a bundler can split it off.
 * @module
 */

export { MemoryStore, type MemoryStoreOptions } from "./store.ts";
