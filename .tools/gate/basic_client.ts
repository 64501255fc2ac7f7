/**
 * What a page imports that uses neither a store nor another transport. `bundle_sizes.ts` weighs it.
 * @module
 */
export { ask, CallError, connect } from "../../src/web/browser/mod.ts";
