/**
 * The tables of a PostgreSQL store, and the functions that write a commit and an import. A change of them is a new
 * format, with a migration: what was stored opens in every later version.
 * @module
 */

import { EVENT_ID_STEP, LEASE_MS } from "../../limits.ts";
import { DELETED } from "../turn.ts";

/** Error code of `commit`: a claim no longer holds. */
export const FENCED = "ZC001";
/** Error code of `commit`: a message or idempotency key was already handled. */
export const HANDLED = "ZC002";

/** Error code of `take_in`: a line is invalid. */
export const INVALID = "ZI001";
/** Error code of `take_in`: the store already has data of an imported actor. */
export const EXISTS = "ZI002";
/** Error code of `take_in`: a node is using the store. */
export const LOCKED = "ZI003";

/**
 * The rows that a commit can have, with their columns. Each column is an argument of `commit`, so a commit is one
 * statement, however many rows it has. A column is passed as an array. A JSON column, whose values have no line breaks,
 * is passed as a text with one line per row, which is faster for both client and server.
 */
export const LISTS = {
  /** The expected claim and position of each shard, and how many turns it adds. */
  claims: { shard: "text", epoch: "bigint", claim: "text", position: "bigint", turns: "int" },
  handled: { shard: "text", position: "bigint", n: "int" },
  deleted: { stream: "text" },
  /** Actors whose state takes the place of their events and snapshots. */
  compacted: { stream: "text" },
  states: { stream: "text", seq: "bigint", version: "int", text: "json", missing: "json" },
  snapshots: { stream: "text", seq: "bigint", version: "int", text: "json", missing: "json" },
  events: {
    shard: "text",
    id: "bigint",
    stream: "text",
    seq: "bigint",
    version: "int",
    name: "text",
    text: "json",
    at: "bigint",
  },
  obsolete: { shard: "text", stream: "text", seq: "bigint" },
  answers: { stream: "text", id: "text", content: "text", answer: "json", at: "bigint", until: "bigint" },
  /** Answers that nobody will ask for again. */
  spent: { stream: "text", id: "text" },
  cancelled: { stream: "text", name: "text" },
  timers: { shard: "text", stream: "text", name: "text", due_at: "bigint", text: "json" },
  tells: { shard: "text", position: "bigint", n: "int", target: "text", text: "json" },
} as const;

/** The name of a list. */
export type ListName = keyof typeof LISTS;

/** The schema that statements name, unless {@linkcode inSchema} puts another one in its place. */
export const SCHEMA = "cinema";

/** Rewrites SQL to use the tables in `schema`. */
export function inSchema(text: string, schema: string): string {
  return text.replaceAll(`${SCHEMA}.`, `"${schema.replaceAll('"', '""')}".`);
}

// Texts are compared by their characters, as in every other store.
const KEY = 'text collate "C" not null';

/** The arguments of the function for the rows of a list. */
function parameters([list, columns]: readonly [string, Readonly<Record<string, string>>]): string {
  return Object.entries(columns).map(([column, type]) => `${list}_${column} ${type === "json" ? "text" : `${type}[]`}`)
    .join(", ");
}

/** The rows of a list, as `r`. */
function rows(list: ListName): string {
  const columns: readonly [string, string][] = Object.entries(LISTS[list]);
  const arrays = columns.map(([column, type]) => {
    const name = `${list}_${column}`;
    // `string_to_array` gives no element for an empty text, which here means one empty line.
    return type === "json" ? `case ${name} when '' then array[''] else string_to_array(${name}, e'\\n') end` : name;
  });
  return `unnest(${arrays.join(", ")}) as r(${Object.keys(LISTS[list]).join(", ")})`;
}

/** Adds the rows of a list to a table. */
function add(list: ListName, table: string): string {
  const columns = Object.keys(LISTS[list]).join(", ");
  return `insert into cinema.${table}(${columns}) select ${columns} from ${rows(list)}`;
}

/** Upserts the rows of a list. */
function put(list: ListName, table: string, ...key: readonly string[]): string {
  const rest = Object.keys(LISTS[list]).filter((column) => !key.includes(column));
  return `${add(list, table)}
      on conflict (${key.join(", ")}) do update set ${rest.map((name) => `${name} = excluded.${name}`).join(", ")}`;
}

/**
 * The function that writes a commit. Calling it is one statement, so all of it is stored or nothing; and the server
 * keeps its plans without prepared statements, which some proxies do not allow.
 */
const COMMIT = `-- Writes a commit: all of it, or nothing. Each argument is a column of the rows that it has.
create function cinema.commit(
  ${Object.entries(LISTS).map(parameters).join(",\n  ")}
) returns void language plpgsql
-- Its plans are made while the tables are small, and used when they are large: they must not read a table as a whole.
set enable_seqscan = off set plan_cache_mode = force_generic_plan
as $commit$
#variable_conflict use_column
declare
  changed int;
begin
  -- It changes no row where another owner has the shard. Until the end nobody else can change the row.
  update cinema.shard as s set position = s.position + r.turns from ${rows("claims")}
    where s.shard = r.shard and s.epoch = r.epoch and s.claim = r.claim and s.position = r.position;
  get diagnostics changed = row_count;
  if changed < cardinality(claims_shard) then
    raise exception 'Another owner has the shard' using errcode = '${FENCED}';
  end if;
  if handled_shard is not null then
    delete from cinema.tell as t using ${rows("handled")}
      where t.shard = r.shard and t.position = r.position and t.n = r.n;
    get diagnostics changed = row_count;
    if changed < cardinality(handled_shard) then
      raise exception 'The message was handled before' using errcode = '${HANDLED}';
    end if;
  end if;
  if deleted_stream is not null then
    delete from cinema.state as t using ${rows("deleted")} where t.stream = r.stream;
    delete from cinema.snapshot as t using ${rows("deleted")} where t.stream = r.stream;
    delete from cinema.timer as t using ${rows("deleted")} where t.stream = r.stream;
  end if;
  if compacted_stream is not null then
    delete from cinema.snapshot as t using ${rows("compacted")} where t.stream = r.stream;
  end if;
  if states_stream is not null then
    ${put("states", "state", "stream")};
  end if;
  if snapshots_stream is not null then
    ${put("snapshots", "snapshot", "stream")};
  end if;
  if events_stream is not null then
    ${add("events", "event")};
  end if;
  if obsolete_stream is not null then
    ${put("obsolete", "obsolete", "shard", "stream")};
  end if;
  if answers_stream is not null then
    ${put("answers", "answered", "stream", "id")}
      where answered.until <= excluded.at;
    get diagnostics changed = row_count;
    if changed < cardinality(answers_stream) then
      raise exception 'The idempotency key has an answer' using errcode = '${HANDLED}';
    end if;
  end if;
  if spent_stream is not null then
    delete from cinema.answered as t using ${rows("spent")} where t.stream = r.stream and t.id = r.id;
  end if;
  if cancelled_stream is not null then
    delete from cinema.timer as t using ${rows("cancelled")} where t.stream = r.stream and t.name = r.name;
  end if;
  if timers_stream is not null then
    ${put("timers", "timer", "stream", "name")};
  end if;
  if tells_shard is not null then
    ${add("tells", "tell")};
  end if;
end $commit$;`;

/**
 * The function that moves staged import lines into the tables, all or none. No node may be using the store, because it
 * would not see the new data. A node that starts meanwhile loses its shards and takes them again.
 */
const TAKE_IN = `-- Puts the lines of an import into their places.
create function cinema.take_in(this_import text) returns void language plpgsql as $take_in$
#variable_conflict use_column
declare
  wrong record;
begin
  -- Who gives the import up waits here, and finds no line where this has succeeded.
  perform from cinema.incoming where import = this_import order by line limit 1 for update;
  select name into wrong from cinema.node where heard_at > now() - interval '${LEASE_MS} ms' limit 1;
  if found then
    raise exception 'the node % uses the store', wrong.name using errcode = '${LOCKED}';
  end if;
  select max(line) as line, part into wrong from cinema.incoming where import = this_import and part <> 'tell'
    group by part, stream, name, seq having count(*) > 1 limit 1;
  if found then
    raise exception 'Line %: there is another line for the same %', wrong.line, wrong.part using errcode = '${INVALID}';
  end if;
  select min(line) as line, stream into wrong from cinema.incoming as e where import = this_import and part = 'event'
    group by stream having count(*) <> max(seq) - min(seq) + 1 or min(seq) > 1 + coalesce((select seq from cinema.incoming
      where import = this_import and part = 'state' and stream = e.stream), 0) limit 1;
  if found then
    raise exception 'Line %: some events of % are missing', wrong.line, wrong.stream using errcode = '${INVALID}';
  end if;
  insert into cinema.shard select distinct shard, 0, '', 0, null from cinema.incoming where import = this_import
    on conflict do nothing;
  perform from cinema.shard where shard in (select shard from cinema.incoming where import = this_import)
    order by shard for update;
  select i.line, i.stream into wrong from cinema.incoming as i where import = this_import and part <> 'tell' and (
      exists (select from cinema.state as t where t.stream = i.stream)
      or exists (select from cinema.event as t where t.stream = i.stream)
      or exists (select from cinema.answered as t where t.stream = i.stream)
      or exists (select from cinema.timer as t where t.stream = i.stream)) order by i.line limit 1;
  if found then
    raise exception 'Line %: there is something of % in the store already', wrong.line, wrong.stream
      using errcode = '${EXISTS}';
  end if;
  insert into cinema.state select stream, seq, version, more, text from cinema.incoming
    where import = this_import and part = 'state';
  insert into cinema.snapshot select stream, seq, version, more, text from cinema.incoming
    where import = this_import and part = 'snapshot';
  insert into cinema.answered select stream, name, more, text, at, until from cinema.incoming
    where import = this_import and part = 'answered';
  insert into cinema.timer select shard, stream, name, at, text from cinema.incoming
    where import = this_import and part = 'timer';
  insert into cinema.event select i.shard, (s.position + 1) * ${EVENT_ID_STEP} - 1
      + row_number() over (partition by i.shard order by i.line), i.stream, i.seq, i.version, i.more, i.at, i.text
    from cinema.incoming as i join cinema.shard as s on s.shard = i.shard where import = this_import and part = 'event';
  insert into cinema.obsolete select shard, stream, max(seq) from cinema.incoming
    where import = this_import and part = 'event' and more = '${DELETED}' group by shard, stream;
  insert into cinema.epoch select shard, epoch, claim, position from cinema.shard
    where shard in (select shard from cinema.incoming where import = this_import);
  update cinema.shard as s set epoch = s.epoch + 1, claim = '',
      position = s.position + 1 + (i.events + ${EVENT_ID_STEP - 1}) / ${EVENT_ID_STEP}
    from (select shard, count(*) filter (where part = 'event') as events from cinema.incoming
      where import = this_import group by shard) as i where s.shard = i.shard;
  insert into cinema.tell select i.shard, s.position, row_number() over (partition by i.shard order by i.line), i.stream,
      i.text from cinema.incoming as i join cinema.shard as s on s.shard = i.shard
    where import = this_import and part = 'tell';
  delete from cinema.incoming where import = this_import;
end $take_in$;`;

/** Creates the tables in an existing schema. */
const TABLES = `-- The formats that the tables had, of which the last one counts, and how keys are divided among shards.
create table cinema.store(format int primary key, shards int not null, hash text not null);

-- The nodes of the cluster, and when the store has heard them.
create table cinema.node(name ${KEY} primary key, heard_at timestamptz not null);

-- Who may write, and how many turns were stored. It changes with each commit, so its pages have room for that.
create table cinema.shard(shard ${KEY} primary key, epoch bigint not null, claim text not null,
  position bigint not null, owner text) with (fillfactor = 50);
create table cinema.epoch(shard ${KEY}, epoch bigint not null, claim text not null, ended_at bigint not null,
  primary key (shard, epoch));

-- The whole of a plain state, or the one that the first events are applied to. Without a text: the actor was deleted.
create table cinema.state(stream ${KEY} primary key, seq bigint not null, version int not null, missing text not null,
  text text not null) with (fillfactor = 80);
create table cinema.snapshot(stream ${KEY} primary key, seq bigint not null, version int not null,
  missing text not null, text text not null);
create table cinema.event(shard ${KEY}, id bigint not null, stream ${KEY}, seq bigint not null, version int not null,
  name text not null, at bigint not null, text text not null, primary key (shard, id));
create unique index event_of on cinema.event(stream, seq);

-- Answers to idempotency keys.
create table cinema.answered(stream ${KEY}, id ${KEY}, content text not null, answer text not null, at bigint not null,
  until bigint not null, primary key (stream, id));
create index answered_until on cinema.answered(until);

create table cinema.timer(shard ${KEY}, stream ${KEY}, name ${KEY}, due_at bigint not null, text text not null,
  primary key (stream, name));
create index timer_due on cinema.timer(shard, due_at, stream, name);

-- Messages between actors that were not handled, by the shard of who has sent them.
create table cinema.tell(shard ${KEY}, position bigint not null, n int not null, target text not null,
  text text not null, primary key (shard, position, n));

-- How far projections are.
create table cinema.cursor(shard ${KEY}, projection ${KEY}, id bigint not null, primary key (shard, projection));

-- Actors whose events up to "seq" nobody needs any more, once every projection was told of them.
create table cinema.obsolete(shard ${KEY}, stream ${KEY}, seq bigint not null, primary key (shard, stream));

-- The lines of imports that are under way. What a crash of the server takes of them is imported again.
create unlogged table cinema.incoming(import text not null, line bigint not null, part text not null, shard ${KEY},
  stream ${KEY}, name ${KEY}, seq bigint not null, version int not null, at bigint not null, until bigint not null,
  text text not null, more text not null, begun_at timestamptz not null default now(), primary key (import, line));
create index incoming_of on cinema.incoming(stream, part);

${COMMIT}

${TAKE_IN}
`;

/**
 * The statements that make format 1 in an empty schema, then those that migrate each format to the next. A change of
 * the tables adds an entry; those before it stay as they are.
 */
export const FORMATS: readonly string[] = [TABLES];
