/**
 * What a page imports that uses neither a store nor another transport. `client_size.ts` weighs it.
 * @module
 */
export { ask, CallError, connect } from "../../src/web/browser/mod.ts";
