/**
 * Durable actors and workflows on SQLite, beside SQLite itself: see `durable.ts` and `workflows.ts`. They write to a
 * temporary folder, so they are left out where that is not allowed.
 *
 * @module
 */

import { mayBench } from "../support/permissions.ts";

if (mayBench("read", "write")) {
  await import("./durable.ts");
  await import("./workflows.ts");
}
