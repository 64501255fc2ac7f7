/**
 * The migration from format 1 to format 2.
 * @module
 */

import { commitFunction } from "./commit_function.ts";
import { IMPORT_FUNCTION } from "./import_function.ts";
import { readFunction } from "./read_function.ts";
import { SHARD_FUNCTION } from "./shard_function.ts";

/**
 * The migration is purely additive, because format 1 nodes keep running during and after it. Their inserts omit the new
 * columns, which therefore have a constant default or allow null. That also avoids a table rewrite.
 */
export const FORMAT_2 = `-- Timers.
alter table cinema.timer add column version int not null default 0, add column tries int not null default 0;

-- Tells.
alter table cinema.tell add column version int not null default 0, add column tries int not null default 0,
  add column at bigint not null default 0;

-- Shards and nodes.
-- The newest version of code that has owned the shard.
alter table cinema.shard add version int not null default 0;

-- The defaults of each release of a kind's code. "n" is the order in which they came.
create table cinema.release(kind text collate "C" not null, id text collate "C" not null, n int not null,
  version int not null, text text not null, primary key (kind, id));

-- One row for each workflow, derived from its journal. "version" and "error" are JSON.
create table cinema.run(stream text collate "C" primary key, shard text collate "C" not null, kind text not null,
  status text not null, version text not null, started_at bigint not null, ended_at bigint, error text not null);
create index run_status on cinema.run(kind, status, started_at, stream);
create index run_unfinished on cinema.run(shard, status, started_at, stream) where ended_at is null;
-- It advances with "position" in commits that keep "run" up to date. Nodes of format 1 and imports leave it behind.
alter table cinema.shard add column indexed bigint not null default 0;

-- Imports. A cursor below 0 was imported, and may be in a kind that its projection does not follow.
create index cursor_imported on cinema.cursor(projection) where id < 0;
alter table cinema.incoming add column tries int not null default 0;

${commitFunction(2)}

${readFunction(2)}

${SHARD_FUNCTION}

${IMPORT_FUNCTION}
` as string;
