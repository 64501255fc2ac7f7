/**
 * What `open` loads for a shared store.
 * @module
 */

export { type LeasedContext, LeasedRouter } from "../../durable/ownership/leased_router.ts";
// esbuild makes a chunk for each set of lazy modules that reach a file. So this one reaches all that is loaded anyway.
export { Entities } from "../entities.ts";
