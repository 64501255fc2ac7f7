/**
 * What `open` loads for a store in memory.
 * @module
 */

export { MemoryStore } from "../../store/memory/store.ts";
// See `leases.ts`.
export { Entities } from "../entities.ts";
