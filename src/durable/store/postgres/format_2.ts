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
alter table cinema.timer add column version int not null default 0, add column tries int not null default 0;

-- Tells.
alter table cinema.tell add column version int not null default 0, add column tries int not null default 0,
  add column at bigint not null default 0;

-- Cursors.

-- Shards and nodes.
-- The newest version of code that has owned the shard.
alter table cinema.shard add version int not null default 0;

-- One row for each workflow, derived from its journal. "version" and "error" are JSON.
create table cinema.run(stream text collate "C" primary key, shard text collate "C" not null, kind text not null,
  status text not null, version text not null, started_at bigint not null, ended_at bigint, error text not null);
create index run_status on cinema.run(kind, status, started_at, stream);
create index run_unfinished on cinema.run(shard, status, started_at, stream) where ended_at is null;
-- It advances with "position" in commits that keep "run" up to date. Nodes of format 1 and imports leave it behind.
alter table cinema.shard add column indexed bigint not null default 0;

${COMMIT_FUNCTION}

alter table cinema.incoming add column tries int not null default 0;
${IMPORT_FUNCTION}
`;
