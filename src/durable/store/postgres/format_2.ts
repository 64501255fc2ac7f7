/**
 * The migration from format 1 to format 2.
 * @module
 */

import { COMMIT_FUNCTION } from "./commit_function.ts";
import { IMPORT_FUNCTION } from "./import_function.ts";

/**
 * Nodes of format 1 keep running while and after it is applied, so it only adds. They insert without naming the new
 * columns, which therefore have a constant default or allow null; that also spares the server a rewrite of the table.
 */
export const FORMAT_2: string = `-- Timers.

-- Tells.

-- Cursors.

-- Shards and nodes.
-- The newest version of code that has owned the shard.
alter table cinema.shard add version int not null default 0;

-- Workflow runs.

${COMMIT_FUNCTION}

${IMPORT_FUNCTION}
`;
