/**
 * Plain `deno bench` skips the files that need a permission, and counts them as `deno test` counts its tests.
 *
 * @module
 */

export { mayBench, reportSkipped } from "../tests/support/permissions.ts";
