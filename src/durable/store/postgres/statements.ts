/**
 * The SQL statements of the store. They name the schema `cinema`, which `inSchema` replaces.
 * @module
 */

import { LEASE_MS, PAGE_LENGTH, PAGE_ROWS } from "../../limits.ts";
import { LISTS } from "./commit_function.ts";

/** A node's lease after a heartbeat, as an SQL interval. */
const LEASE = `interval '${LEASE_MS} ms'`;

/** Identifies this run of the server. A promoted replica or a restored backup is another one. */
const TIMELINE = "extract(epoch from pg_postmaster_start_time())::text";

/** The columns of a commit, one after the other. */
const COLUMNS = Object.values(LISTS).flatMap((columns) => Object.keys(columns));

/** Selects one page of ordered rows. Texts are measured in bytes, which PostgreSQL knows without reading them. */
function pageOf(columns: string, from: string, order: string): string {
  return statement(`select ${columns} from (select ${columns}, sum(octet_length(text)) over (order by ${order} rows
    unbounded preceding) - octet_length(text) as before from (select ${columns} from ${from} order by ${order}
    limit ${PAGE_ROWS}) as first) as counted where before < ${PAGE_LENGTH} order by ${order}`);
}

const EVENT = "seq, id, version, name, at, text";

/** Collapses a statement to one line, for the server's log. */
function statement(text: string): string {
  return text.replaceAll(/\s+/g, " ");
}

export const COMMIT: string = statement(`select cinema.commit_2(${COLUMNS.map((_, at) => `$${at + 1}`).join(", ")})`);
/** Which of some claims hold. */
export const CHECK: string = statement(
  `select r.number from unnest($1::text::text[], $2::text::bigint[], $3::text::text[], $4::text::bigint[])
  with ordinality as r(shard, epoch, claim, position, number) join cinema.shard using (shard, epoch, claim, position)`,
);

// -------------------------------------------------------------------------------------------------- shards
export const ADD_SHARD: string = statement(
  "insert into cinema.shard values ($1, 0, '', 0, null) on conflict do nothing",
);
/**
 * Takes shard $1 for node $2 with the new claim $3, if it is free or its epoch is $4, whose owner is known to have
 * ended. Waits for a commit in progress, and so sees the position after it. The owner's lease is looked up only once
 * the row is locked, because another node may take the shard during the wait.
 */
export const TAKE: string = statement(
  `with locked as materialized (select epoch, claim, position, owner, version from cinema.shard where shard = $1
    for update),
  old as (select s.*, n.name as living, s.claim <> $3 and n.name is null and s.version <= $6 as is_free
    from locked as s left join cinema.node as n on n.name = s.owner and n.heard_at > now() - ${LEASE}
      and s.owner <> $2 and s.epoch <> $4),
  ended as (insert into cinema.epoch select $1, epoch, claim, position from old where is_free),
  taken as (update cinema.shard as s set epoch = s.epoch + 1, claim = $3, owner = $2,
    version = greatest(s.version, $5) from old
    where s.shard = $1 and is_free returning s.epoch, s.claim, s.position, s.owner, s.version)
  select epoch, claim, position, owner, version, ${TIMELINE} from taken
  union all select epoch, claim, position, living, version, ${TIMELINE} from old where not is_free`,
);
export const RELEASE: string = statement(
  "update cinema.shard set owner = null where shard = $1 and epoch = $2 and claim = $3",
);
/** Ends an epoch, and begins the next one by a new claim ($4). */
export const SETTLE: string = statement(
  `with old as (select epoch, claim, position from cinema.shard where shard = $1 and epoch = $2 and claim = $3
    for update),
  ended as (insert into cinema.epoch select $1, epoch, claim, position from old)
  update cinema.shard as s set epoch = s.epoch + 1, claim = $4 from old where s.shard = $1
  returning s.epoch, s.claim, s.position`,
);
/** A shard's current claim and position, and where its epoch $2 ended. */
export const SHARD: string = statement(`select s.epoch, s.claim, s.position, e.claim, e.ended_at from cinema.shard as s
  left join cinema.epoch as e on e.shard = s.shard and e.epoch = $2 where s.shard = $1`);
export const OWNED: string = statement(`select shard, epoch, owner, version from cinema.shard
  where split_part(shard, '/', 1) = any (string_to_array($1, '/')) and epoch > 0`);

// --------------------------------------------------------------------------------------------------- nodes
export const HEARD: string = statement(
  `with heard as (insert into cinema.node values ($1, now()) on conflict (name) do update set heard_at = now())
  select (extract(epoch from now()) * 1000)::bigint, name, ${TIMELINE} from (select name from cinema.node
    where name <> $1 and heard_at > now() - ${LEASE} union all select $1) as living order by name`,
);
export const LEFT: string = statement("delete from cinema.node where name = $1");

// ------------------------------------------------------------------------------------------------- reading
/**
 * The next page of an actor's events. Sequence numbers have no gaps, so a range can bound the page. Without the range,
 * PostgreSQL may sort all of the events for each page.
 */
function eventsAfter(seq: string): string {
  return pageOf(EVENT, `cinema.event where stream = $1 and seq > ${seq} and seq <= ${seq} + ${PAGE_ROWS}`, "seq");
}

/** All that is known of an actor, with the first page of its events; the first column says what a row is. */
export const LOAD: string = statement(
  `with state as (select * from cinema.state where stream = $1),
  snapshot as (select * from cinema.snapshot where stream = $1)
  select 'state', seq, null::bigint, version, missing, null::bigint, text from state
  union all select 'snapshot', seq, null, version, missing, null, text from snapshot
  union all select 'timer', tries, null, version, name, due_at, text from cinema.timer where stream = $1
  union all select 'event', ${EVENT} from (${
    eventsAfter("coalesce((select seq from snapshot), (select seq from state), 0)")
  }) as events`,
);

/** An actor is small if it has fewer rows to read than this, and fewer bytes in their texts. */
export const SMALL = { rows: 200, bytes: 16_384 } as const;

/** `LOAD` for a list of actors, with each one's number in front. The texts of an actor that is not small are null. */
export const LOAD_SMALL: string = statement(
  // The subquery hides the length of the list. Otherwise PostgreSQL would plan each short list anew.
  `select actor.number, found.* from unnest((select $1::text::text[])) with ordinality as actor(stream, number),
  lateral (select coalesce((select seq from cinema.snapshot where stream = actor.stream),
    (select seq from cinema.state where stream = actor.stream), 0) as seq offset 0) as base,
  lateral (select what, seq, id, version, name, at,
    case when count(*) over () < ${SMALL.rows} and sum(octet_length(text)) over () < ${SMALL.bytes} then text end
    from (select 'event' as what, ${EVENT} from cinema.event
      where stream = actor.stream and seq > base.seq and seq <= base.seq + ${SMALL.rows}
    union all select 'state', seq, null, version, missing, null, text from cinema.state where stream = actor.stream
    union all select 'snapshot', seq, null, version, missing, null, text from cinema.snapshot where stream = actor.stream
    union all select 'timer', tries, null, version, name, due_at, text from cinema.timer
      where stream = actor.stream
  ) as stored) as found`,
);
export const EVENTS: string = eventsAfter("$2::bigint");
export const ANSWERED: string = statement(
  "select content, answer, at, until from cinema.answered where stream = $1 and id = $2",
);
export const DUE_TIMERS: string = pageOf(
  "due_at, stream, name, version, tries, text",
  "cinema.timer where shard = $1 and due_at <= $2 and (due_at, stream, name) > ($3, $4, $5)",
  "due_at, stream, name",
);
export const NEXT_TIMER: string = statement(
  "select due_at from cinema.timer where shard = $1 and due_at > $2 order by due_at limit 1",
);
export const TELLS: string = pageOf(
  "position, n, target, version, tries, at, text",
  "cinema.tell where shard = $1 and (position, n) > ($2, $3)",
  "position, n",
);
export const KEYS: string = statement(
  `select stream from cinema.state where stream >= $1 and stream < $2 and stream > $3 and text <> ''
  order by stream limit $4`,
);
export const COUNT_RUNS: string = statement(
  `select s.position, (s.indexed = s.position)::int, r.unfinished, r.held from cinema.shard as s,
    (select count(*) as unfinished, count(*) filter (where status = 'held') as held from cinema.run
      where shard = $1 and kind = $2 and ended_at is null) as r where s.shard = $1`,
);
export const RUNS: string = pageOf(
  "started_at, stream, text",
  `(select started_at, stream, error as text from cinema.run where shard = $1 and kind = $2 and status = $3
    and ended_at is null and (started_at, stream) > ($4, $5)) as unfinished`,
  "started_at, stream",
);
export const JOURNALS: string = statement(
  `select s.stream, (select count(ended_at) from cinema.run as r where r.stream = s.stream) from cinema.state as s
  where s.stream >= $1 and s.stream < $2 and s.text <> '' order by s.stream limit ${PAGE_ROWS}`,
);
export const MARK_INDEXED: string = statement(
  "update cinema.shard set indexed = position where shard = $1 and epoch = $2 and claim = $3",
);
export const HISTORY: string = pageOf(`${EVENT}, stream`, "cinema.event where shard = $1 and id > $2", "id");
export const CURSOR: string = statement("select id from cinema.cursor where shard = $1 and projection = $2");
export const MOVE_CURSOR: string = statement(
  `insert into cinema.cursor values ($1, $2, $3) on conflict (shard, projection) do update
  set id = excluded.id where cursor.id < excluded.id`,
);
export const FORGET_CURSOR: string = statement("delete from cinema.cursor where projection = $1");
export const PROJECTIONS: string = statement(
  `select projection, max((exists (select from cinema.obsolete as o join cinema.event as e using (stream, seq)
    where o.shard = c.shard and e.id > c.id))::int) from cinema.cursor as c group by projection order by projection`,
);
export const COMPACTED_ACTORS: string = statement(
  `select count(*) from cinema.state as s where stream >= $1 and stream < $2 and seq > 0 and text <> ''
  and not exists (select from cinema.event as e where e.stream = s.stream and e.seq = 1)`,
);

/** Statements that read an actor. Hundreds of them may wait at once. */
export const LOADS: ReadonlySet<string> = new Set([LOAD, LOAD_SMALL, EVENTS]);

/**
 * Statements that are planned on every run. A plan cached while a table was small could scan the whole table for each
 * page once it is large.
 */
export const PLANNED_ANEW: ReadonlySet<string> = new Set([DUE_TIMERS, TELLS, KEYS, HISTORY, RUNS, JOURNALS]);

// -------------------------------------------------------------------------------------------- housekeeping
// These run in small steps and never wait for a row that a commit has locked, so they block others only briefly.
export const DELETE_OLD_ANSWERS: string = statement(
  `with gone as (delete from cinema.answered where (stream, id) in (select stream, id
    from cinema.answered where until <= $1 order by until limit ${PAGE_ROWS} for update skip locked) returning 1)
  select count(*) from gone`,
);
export const OBSOLETE: string = statement(
  "select stream from cinema.obsolete where shard = $1 and stream > $2 order by stream limit $3",
);
export const DELETE_OBSOLETE_EVENTS: string = statement(
  `with gone as (delete from cinema.event where shard = $1 and id in (select e.id
    from cinema.obsolete as o join cinema.event as e on e.stream = o.stream and e.seq <= o.seq
    where o.shard = $1 and o.stream > $2 and o.stream <= $3
    and e.id <= coalesce((select min(id) from cinema.cursor where shard = $1), e.id) limit ${PAGE_ROWS}) returning 1)
  select count(*) from gone`,
);
/** Removes the tombstones of deleted actors whose events are gone. */
export const DELETE_OBSOLETE: string = statement(
  `with spent as (delete from cinema.obsolete as o where shard = $1 and stream > $2 and stream <= $3
    and not exists (select from cinema.event as e where e.stream = o.stream and e.seq <= o.seq) returning stream)
  delete from cinema.state where text = '' and stream in (select stream from spent)`,
);
/** Removes epochs that are too old for a former owner to ask about. */
export const DELETE_OLD_EPOCHS: string = statement(`delete from cinema.epoch as e using cinema.shard as s
  where s.shard = $1 and e.shard = $1 and e.epoch < s.epoch - $2`);
export const DELETE_OLD_NODES: string = statement("delete from cinema.node where heard_at < now() - interval '1 day'");

// ------------------------------------------------------------------------------------------------- importing
/** Stages lines of import $1 until all have arrived. */
export const ADD_LINES: string = statement(
  `insert into cinema.incoming(import, line, part, shard, stream, name, seq, version, at, until, text, more, tries)
  select $1, r.* from unnest($2::text::bigint[], $3::text::text[], $4::text::text[], $5::text::text[], $6::text::text[],
    $7::text::bigint[], $8::text::int[], $9::text::bigint[], $10::text::bigint[], $11::text::text[], $12::text::text[],
    $13::text::int[]) as r on conflict do nothing`,
);
/** Stages an empty line as the only one of import $1; see `markOf` in `import.ts`. */
export const ADD_MARK: string = statement(
  "insert into cinema.incoming values ($1, 0, '', '', '', '', 0, 0, 0, 0, '', '') on conflict do nothing",
);
export const MARK = "select line from cinema.incoming where import = $1";
/** Moves the lines of import $1 into the tables. Does nothing and returns no row if mark $2 is gone. */
export const TAKE_IN = "select cinema.take_in($1) from cinema.incoming where import = $2";
/** Forgets the lines of an import, and counts them. */
export const DROP_LINES: string = statement(
  "with gone as (delete from cinema.incoming where import = $1 returning 1) select count(*) from gone",
);
/** Forgets the lines of imports whose process was killed. */
export const DROP_OLD_LINES = "delete from cinema.incoming where begun_at < now() - interval '1 day'";
