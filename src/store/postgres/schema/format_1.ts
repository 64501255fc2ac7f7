/**
 * Format 1 of the tables, as it was released. It never changes.
 * @module
 */

/** Creates the tables in an existing schema. Running nodes of that release still call its function `commit`. */
export const FORMAT_1: string = String
  .raw`-- The formats that the tables had, of which the last one counts, and how keys are divided among shards.
create table cinema.store(format int primary key, shards int not null, hash text not null);

-- The nodes of the cluster, and when the store has heard them.
create table cinema.node(name text collate "C" not null primary key, heard_at timestamptz not null);

-- Who may write, and how many turns were stored. It changes with each commit, so its pages have room for that.
create table cinema.shard(shard text collate "C" not null primary key, epoch bigint not null, claim text not null,
  position bigint not null, owner text) with (fillfactor = 50);
create table cinema.epoch(shard text collate "C" not null, epoch bigint not null, claim text not null, ended_at bigint not null,
  primary key (shard, epoch));

-- The whole of a plain state, or the one that the first events are applied to. Without a text: the actor was deleted.
create table cinema.state(stream text collate "C" not null primary key, seq bigint not null, version int not null, missing text not null,
  text text not null) with (fillfactor = 80);
create table cinema.snapshot(stream text collate "C" not null primary key, seq bigint not null, version int not null,
  missing text not null, text text not null);
create table cinema.event(shard text collate "C" not null, id bigint not null, stream text collate "C" not null, seq bigint not null, version int not null,
  name text not null, at bigint not null, text text not null, primary key (shard, id));
create unique index event_of on cinema.event(stream, seq);

-- Answers to idempotency keys.
create table cinema.answered(stream text collate "C" not null, id text collate "C" not null, content text not null, answer text not null, at bigint not null,
  until bigint not null, primary key (stream, id));
create index answered_until on cinema.answered(until);

create table cinema.timer(shard text collate "C" not null, stream text collate "C" not null, name text collate "C" not null, due_at bigint not null, text text not null,
  primary key (stream, name));
create index timer_due on cinema.timer(shard, due_at, stream, name);

-- Messages between actors that were not handled, by the shard of who has sent them.
create table cinema.tell(shard text collate "C" not null, position bigint not null, n int not null, target text not null,
  text text not null, primary key (shard, position, n));

-- How far projections are.
create table cinema.cursor(shard text collate "C" not null, projection text collate "C" not null, id bigint not null, primary key (shard, projection));

-- Actors whose events up to "seq" nobody needs any more, once every projection was told of them.
create table cinema.obsolete(shard text collate "C" not null, stream text collate "C" not null, seq bigint not null, primary key (shard, stream));

-- The lines of imports that are under way. What a crash of the server takes of them is imported again.
create unlogged table cinema.incoming(import text not null, line bigint not null, part text not null, shard text collate "C" not null,
  stream text collate "C" not null, name text collate "C" not null, seq bigint not null, version int not null, at bigint not null, until bigint not null,
  text text not null, more text not null, begun_at timestamptz not null default now(), primary key (import, line));
create index incoming_of on cinema.incoming(stream, part);

-- Writes a commit: all of it, or nothing. Each argument is a column of the rows that it has.
create function cinema.commit(
  claims_shard text[], claims_epoch bigint[], claims_claim text[], claims_position bigint[], claims_turns int[],
  handled_shard text[], handled_position bigint[], handled_n int[],
  deleted_stream text[],
  compacted_stream text[],
  states_stream text[], states_seq bigint[], states_version int[], states_text text, states_missing text,
  snapshots_stream text[], snapshots_seq bigint[], snapshots_version int[], snapshots_text text, snapshots_missing text,
  events_shard text[], events_id bigint[], events_stream text[], events_seq bigint[], events_version int[], events_name text[], events_text text, events_at bigint[],
  obsolete_shard text[], obsolete_stream text[], obsolete_seq bigint[],
  answers_stream text[], answers_id text[], answers_content text[], answers_answer text, answers_at bigint[], answers_until bigint[],
  spent_stream text[], spent_id text[],
  cancelled_stream text[], cancelled_name text[],
  timers_shard text[], timers_stream text[], timers_name text[], timers_due_at bigint[], timers_text text,
  tells_shard text[], tells_position bigint[], tells_n int[], tells_target text[], tells_text text
) returns void language plpgsql
-- Its plans are made while the tables are small, and used when they are large: they must not read a table as a whole.
set enable_seqscan = off set plan_cache_mode = force_generic_plan
as $commit$
#variable_conflict use_column
declare
  changed int;
begin
  -- It changes no row where another owner has the shard. Until the end nobody else can change the row.
  update cinema.shard as s set position = s.position + r.turns from unnest(claims_shard, claims_epoch, claims_claim, claims_position, claims_turns) as r(shard, epoch, claim, position, turns)
    where s.shard = r.shard and s.epoch = r.epoch and s.claim = r.claim and s.position = r.position;
  get diagnostics changed = row_count;
  if changed < cardinality(claims_shard) then
    raise exception 'Another owner has the shard' using errcode = 'ZC001';
  end if;
  if handled_shard is not null then
    delete from cinema.tell as t using unnest(handled_shard, handled_position, handled_n) as r(shard, position, n)
      where t.shard = r.shard and t.position = r.position and t.n = r.n;
    get diagnostics changed = row_count;
    if changed < cardinality(handled_shard) then
      raise exception 'The message was handled before' using errcode = 'ZC002';
    end if;
  end if;
  if deleted_stream is not null then
    delete from cinema.state as t using unnest(deleted_stream) as r(stream) where t.stream = r.stream;
    delete from cinema.snapshot as t using unnest(deleted_stream) as r(stream) where t.stream = r.stream;
    delete from cinema.timer as t using unnest(deleted_stream) as r(stream) where t.stream = r.stream;
  end if;
  if compacted_stream is not null then
    delete from cinema.snapshot as t using unnest(compacted_stream) as r(stream) where t.stream = r.stream;
  end if;
  if states_stream is not null then
    insert into cinema.state(stream, seq, version, text, missing) select stream, seq, version, text, missing from unnest(states_stream, states_seq, states_version, case states_text when '' then array[''] else string_to_array(states_text, e'\n') end, case states_missing when '' then array[''] else string_to_array(states_missing, e'\n') end) as r(stream, seq, version, text, missing)
      on conflict (stream) do update set seq = excluded.seq, version = excluded.version, text = excluded.text, missing = excluded.missing;
  end if;
  if snapshots_stream is not null then
    insert into cinema.snapshot(stream, seq, version, text, missing) select stream, seq, version, text, missing from unnest(snapshots_stream, snapshots_seq, snapshots_version, case snapshots_text when '' then array[''] else string_to_array(snapshots_text, e'\n') end, case snapshots_missing when '' then array[''] else string_to_array(snapshots_missing, e'\n') end) as r(stream, seq, version, text, missing)
      on conflict (stream) do update set seq = excluded.seq, version = excluded.version, text = excluded.text, missing = excluded.missing;
  end if;
  if events_stream is not null then
    insert into cinema.event(shard, id, stream, seq, version, name, text, at) select shard, id, stream, seq, version, name, text, at from unnest(events_shard, events_id, events_stream, events_seq, events_version, events_name, case events_text when '' then array[''] else string_to_array(events_text, e'\n') end, events_at) as r(shard, id, stream, seq, version, name, text, at);
  end if;
  if obsolete_stream is not null then
    insert into cinema.obsolete(shard, stream, seq) select shard, stream, seq from unnest(obsolete_shard, obsolete_stream, obsolete_seq) as r(shard, stream, seq)
      on conflict (shard, stream) do update set seq = excluded.seq;
  end if;
  if answers_stream is not null then
    insert into cinema.answered(stream, id, content, answer, at, until) select stream, id, content, answer, at, until from unnest(answers_stream, answers_id, answers_content, case answers_answer when '' then array[''] else string_to_array(answers_answer, e'\n') end, answers_at, answers_until) as r(stream, id, content, answer, at, until)
      on conflict (stream, id) do update set content = excluded.content, answer = excluded.answer, at = excluded.at, until = excluded.until
      where answered.until <= excluded.at;
    get diagnostics changed = row_count;
    if changed < cardinality(answers_stream) then
      raise exception 'The idempotency key has an answer' using errcode = 'ZC002';
    end if;
  end if;
  if spent_stream is not null then
    delete from cinema.answered as t using unnest(spent_stream, spent_id) as r(stream, id) where t.stream = r.stream and t.id = r.id;
  end if;
  if cancelled_stream is not null then
    delete from cinema.timer as t using unnest(cancelled_stream, cancelled_name) as r(stream, name) where t.stream = r.stream and t.name = r.name;
  end if;
  if timers_stream is not null then
    insert into cinema.timer(shard, stream, name, due_at, text) select shard, stream, name, due_at, text from unnest(timers_shard, timers_stream, timers_name, timers_due_at, case timers_text when '' then array[''] else string_to_array(timers_text, e'\n') end) as r(shard, stream, name, due_at, text)
      on conflict (stream, name) do update set shard = excluded.shard, due_at = excluded.due_at, text = excluded.text;
  end if;
  if tells_shard is not null then
    insert into cinema.tell(shard, position, n, target, text) select shard, position, n, target, text from unnest(tells_shard, tells_position, tells_n, tells_target, case tells_text when '' then array[''] else string_to_array(tells_text, e'\n') end) as r(shard, position, n, target, text);
  end if;
end $commit$;

-- Puts the lines of an import into their places.
create function cinema.take_in(this_import text) returns void language plpgsql as $take_in$
#variable_conflict use_column
declare
  wrong record;
begin
  -- Who gives the import up waits here, and finds no line where this has succeeded.
  perform from cinema.incoming where import = this_import order by line limit 1 for update;
  select name into wrong from cinema.node where heard_at > now() - interval '10000 ms' limit 1;
  if found then
    raise exception 'the node % uses the store', wrong.name using errcode = 'ZI003';
  end if;
  select max(line) as line, part into wrong from cinema.incoming where import = this_import and part <> 'tell'
    group by part, stream, name, seq having count(*) > 1 limit 1;
  if found then
    raise exception 'Line %: there is another line for the same %', wrong.line, wrong.part using errcode = 'ZI001';
  end if;
  select min(line) as line, stream into wrong from cinema.incoming as e where import = this_import and part = 'event'
    group by stream having count(*) <> max(seq) - min(seq) + 1 or min(seq) > 1 + coalesce((select seq from cinema.incoming
      where import = this_import and part = 'state' and stream = e.stream), 0) limit 1;
  if found then
    raise exception 'Line %: some events of % are missing', wrong.line, wrong.stream using errcode = 'ZI001';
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
      using errcode = 'ZI002';
  end if;
  insert into cinema.state select stream, seq, version, more, text from cinema.incoming
    where import = this_import and part = 'state';
  insert into cinema.snapshot select stream, seq, version, more, text from cinema.incoming
    where import = this_import and part = 'snapshot';
  insert into cinema.answered select stream, name, more, text, at, until from cinema.incoming
    where import = this_import and part = 'answered';
  insert into cinema.timer select shard, stream, name, at, text from cinema.incoming
    where import = this_import and part = 'timer';
  insert into cinema.event select i.shard, (s.position + 1) * 1024 - 1
      + row_number() over (partition by i.shard order by i.line), i.stream, i.seq, i.version, i.more, i.at, i.text
    from cinema.incoming as i join cinema.shard as s on s.shard = i.shard where import = this_import and part = 'event';
  insert into cinema.obsolete select shard, stream, max(seq) from cinema.incoming
    where import = this_import and part = 'event' and more = '~deleted' group by shard, stream;
  insert into cinema.epoch select shard, epoch, claim, position from cinema.shard
    where shard in (select shard from cinema.incoming where import = this_import);
  update cinema.shard as s set epoch = s.epoch + 1, claim = '',
      position = s.position + 1 + (i.events + 1023) / 1024
    from (select shard, count(*) filter (where part = 'event') as events from cinema.incoming
      where import = this_import group by shard) as i where s.shard = i.shard;
  insert into cinema.tell select i.shard, s.position, row_number() over (partition by i.shard order by i.line), i.stream,
      i.text from cinema.incoming as i join cinema.shard as s on s.shard = i.shard
    where import = this_import and part = 'tell';
  delete from cinema.incoming where import = this_import;
end $take_in$;
`;
