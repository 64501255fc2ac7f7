/**
 * Plain `deno bench` skips the benchmarks that need a permission, and names their flags.
 *
 * @module
 */

import { missingFlags, type Permission } from "../../tests/support/permissions.ts";
import { summarize } from "./summary.ts";

/** Whether benchmarks that need these permissions may run. If not, a line below the table says so. */
export function mayBench(...names: Permission[]): boolean {
  const flags = missingFlags(names);
  if (flags !== "") summarize(() => `Skipped for lack of permissions: the rows that need ${flags}.`);
  return flags === "";
}
