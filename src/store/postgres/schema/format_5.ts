/**
 * The migration from format 4 to format 5, which adds the inbox. Limits are hard-coded here, because a released format
 * must not change when a constant does.
 * @module
 */

import { FIXED_PLANS } from "./sql.ts";

/** SQL for the unique id of the inbox row aliased `i`: its sequence number and timestamp. See `InboxRow.mark`. */
export const INBOX_ROW_ID = "i.id || '@' || (extract(epoch from i.at) * 1000000)::bigint";

/** SQL that hashes an entity id for the index of pending starts, because the id itself may be too long to index. */
export function startHashSql(entityId: string): string {
  return `hashtextextended((${entityId}) collate "C", 0)`;
}

/** The id under which `cinema.answered` keeps the idempotency key of a row. */
export function idempotencyRecordId(idempotencyKey: string): string {
  return `'inbox ' || encode(sha256(convert_to(${idempotencyKey}, 'UTF8')), 'hex')`;
}

/** SQL for the length of a text in UTF-16 code units, as JavaScript counts it. */
function utf16LengthSql(text: string): string {
  return String.raw`length(regexp_replace(${text} collate "C", e'[\\U00010000-\\U0010FFFF]', 'xx', 'g'))`;
}

/** Runs a function as its owner, so callers need no table privileges. The fixed search path prevents shadowing. */
const SECURITY_DEFINER_SQL = "security definer set search_path = pg_catalog, pg_temp";

const INVALID_PARAMETER_SQL = "using errcode = 'invalid_parameter_value'";

/** The inbox table has high churn. Vacuum truncation is off, because its lock would block the application. */
const INBOX_TABLE_SQL =
  `-- Starts, messages and cancels from outside the cluster, until a node that hosts their kind takes them.
create table if not exists cinema.inbox(kind text collate "C" not null, id bigint generated always as identity,
  at timestamptz not null default clock_timestamp(), verb text not null, key text collate "C" not null, text text,
  idempotency_key text, primary key (kind, id))
  with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 10000, vacuum_truncate = false);
create index if not exists inbox_start on cinema.inbox(${startHashSql("kind || '/' || key")}) where verb = 'start';`;

/** `cinema.post` reads no row unless it is given an idempotency key, so it causes no serialization failures. */
const POST_FUNCTION_SQL =
  `-- Adds a row. The class Caller calls it with an encoded value; other programs use the functions below.
create or replace function cinema.post(verb text, kind text, key text, value text, idempotency_key text) returns text
language plpgsql ${SECURITY_DEFINER_SQL} as $post$
declare
  now_ms bigint := extract(epoch from clock_timestamp()) * 1000;
  answer_id text := ${idempotencyRecordId("idempotency_key")};
  hash text;
begin
  if verb is null or verb not in ('start', 'tell', 'cancel') then
    raise exception 'The verb must be start, tell or cancel, but is %', quote_nullable(left(verb, 100)) ${INVALID_PARAMETER_SQL};
  end if;
  if kind is null or strpos(kind collate "C", '/') > 0 or ${utf16LengthSql("kind")} not between 1 and 100 then
    raise exception 'Cannot use % as a kind: the name must have 1 to 100 characters, and no slash',
      quote_nullable(left(kind, 100)) ${INVALID_PARAMETER_SQL};
  end if;
  if key is null then
    raise exception 'Cannot % a key that is null', verb ${INVALID_PARAMETER_SQL};
  end if;
  if ${utf16LengthSql("key")} > 1000 then
    raise exception 'Cannot use a key of % characters: the limit is 1000', ${
      utf16LengthSql("key")
    } ${INVALID_PARAMETER_SQL};
  end if;
  if octet_length(kind || key) > 2500 then
    raise exception 'Cannot use a kind and a key of % bytes together: the limit is 2500', octet_length(kind || key)
      ${INVALID_PARAMETER_SQL};
  end if;
  if octet_length(kind || key || to_json(idempotency_key)::text) > 2500 then
    raise exception 'Cannot use a kind, a key and an idempotency key of % bytes together: the limit is 2500',
      octet_length(kind || key || to_json(idempotency_key)::text) ${INVALID_PARAMETER_SQL};
  end if;
  if octet_length(value) > 1048576 and ${utf16LengthSql("value")} > 1048576 then
    raise exception 'Cannot store a value of % characters: the limit is 1048576', ${
      utf16LengthSql("value")
    } ${INVALID_PARAMETER_SQL};
  end if;
  perform ltrim(value, '$~')::json;
  if answer_id is not null then
    -- Spaces and the order of fields do not count. The type jsonb cannot read every escape, though.
    hash := encode(sha256(convert_to(case when value collate "C" ~ e'^[$~]|\\\\\\\\u' then value
      else value::jsonb::text end, 'UTF8')), 'hex');
    insert into cinema.answered as a values (kind || '/' || key, answer_id, hash, '{}', now_ms, now_ms + 86400000)
      on conflict (stream, id) do update set content = excluded.content, at = excluded.at, until = excluded.until
      where a.until <= excluded.at;
    if not found then
      perform from cinema.answered where stream = (kind || '/' || key) collate "C" and id = answer_id collate "C"
        and content <> hash collate "C";
      if not found then
        return 'repeated';
      end if;
      raise exception 'The idempotency key was used before for a message with other content' ${INVALID_PARAMETER_SQL};
    end if;
  end if;
  insert into cinema.inbox(kind, verb, key, text, idempotency_key) values (kind, verb, key, value, idempotency_key);
  return 'added';
end $post$;`;

/** The public SQL functions. `jsonb` text never has the codec's tag prefix, so it always decodes as plain data. */
const PUBLIC_FUNCTIONS_SQL = `-- The text of a value, if JavaScript reads it unchanged.
create or replace function cinema.checked_json_5(value jsonb) returns text language plpgsql
set extra_float_digits = 1 as $json$
declare
  rounded numeric;
begin
  if jsonb_path_exists(value, 'strict $.**{991}') then
    raise exception 'Cannot store a value that is nested more than 990 levels deep' ${INVALID_PARAMETER_SQL};
  end if;
  select n into rounded from (select part::numeric from jsonb_path_query(value, 'strict $.**') as part
      where jsonb_typeof(part) = 'number' offset 0) as t(n)
    where case when abs(n) > 9007199254740991 then true when n = trunc(n) then false when abs(n) < 1e-307 then true
      else n <> n::float8::text::numeric end limit 1;
  if found then
    raise exception 'JavaScript would round the number %: cast it to text, or round it', left(rounded::text, 100)
      ${INVALID_PARAMETER_SQL};
  end if;
  return value::text;
end $json$;

-- Starts a workflow when the transaction commits, unless its key has been started before.
create or replace function cinema.start(kind text, key text, input jsonb default null) returns void
language plpgsql ${SECURITY_DEFINER_SQL} as $start$
begin
  if jsonb_typeof(input) = 'string' and (input #>> '{}') collate "C" ~ '^([{].*[}]|[[].*[]])$' then
    raise warning 'The input of %/% is a string that looks like JSON, and the workflow gets that string. %', kind, key,
      'It was probably encoded twice: with postgres.js, pass sql.json(value) instead of JSON.stringify(value)';
  end if;
  perform cinema.post('start', kind, key, cinema.checked_json_5(input), null);
end $start$;

-- Sends a message to a durable actor or a workflow when the transaction commits.
create or replace function cinema.tell(kind text, key text, message jsonb, idempotency_key text default null)
returns void language plpgsql ${SECURITY_DEFINER_SQL} as $tell$
begin
  if jsonb_typeof(message) = 'string' then
    raise exception 'A message must be a JSON object, but is the string %. %', left(message::text, 100),
      'It was probably encoded twice: with postgres.js, pass sql.json(value) instead of JSON.stringify(value)'
      ${INVALID_PARAMETER_SQL};
  end if;
  if jsonb_typeof(message -> 'type') is distinct from 'string' then
    raise exception 'A message must be a JSON object whose type is a string, but is %',
      coalesce(left(message::text, 100), 'null') ${INVALID_PARAMETER_SQL};
  end if;
  perform cinema.post('tell', kind, key, cinema.checked_json_5(message), (message ->> 'type') || ' ' || idempotency_key);
end $tell$;

-- Cancels a workflow when the transaction commits.
create or replace function cinema.cancel(kind text, key text, reason text default null) returns void
language plpgsql ${SECURITY_DEFINER_SQL} as $cancel$
begin
  perform cinema.post('cancel', kind, key, to_jsonb(reason)::text, null);
end $cancel$;`;

const READ_FUNCTIONS_SQL = `-- The oldest row of each hosted kind, and of some other kinds.
create or replace function cinema.inbox_heads_5(hosted text[], others_max int)
returns table(kind text, mark text, verb text, key text) language plpgsql ${FIXED_PLANS} as $heads$
declare
  previous text := '';
  wanted text;
begin
  for n in 0 .. others_max + cardinality(hosted) loop
    select i.kind, ${INBOX_ROW_ID}, i.verb, i.key into kind, mark, verb, key from cinema.inbox as i
      where i.kind > previous order by i.kind, i.id limit 1;
    if not found then
      return;
    end if;
    return next;
    previous := kind;
  end loop;
  foreach wanted in array hosted loop
    return query select i.kind collate "default", ${INBOX_ROW_ID}, i.verb, i.key collate "default" from cinema.inbox as i
      where i.kind = wanted and i.kind > previous order by i.id limit 1;
  end loop;
end $heads$;

-- Deletes the rows that the stored state of a forwarder has taken, and reads the next ones.
create or replace function cinema.inbox_page_5(of_kind text, forwarder text, rows_max int, bytes_max int)
returns table(round text, mark text, verb text, key text, value text, idempotency_key text)
language plpgsql ${FIXED_PLANS} as $page$
declare
  stored jsonb := (select nullif(s.text, '')::jsonb from cinema.state as s where s.stream = forwarder);
  bytes bigint := 0;
begin
  for mark in select jsonb_array_elements_text(stored -> 'taken') loop
    delete from cinema.inbox as i
      where i.kind = of_kind and i.id = split_part(mark, '@', 1)::bigint and ${INBOX_ROW_ID} = mark;
  end loop;
  round := coalesce(stored ->> 'round', '0');
  for mark, verb, key, value, idempotency_key in
    select ${INBOX_ROW_ID}, i.verb, i.key, i.text, i.idempotency_key from cinema.inbox as i
    where i.kind = of_kind order by i.id limit rows_max
  loop
    return next;
    bytes := bytes + coalesce(octet_length(value), 0);
    exit when bytes >= bytes_max;
  end loop;
end $page$;

-- Moves the sequence past the waiting rows. Logical replication copies rows, but no sequence.
create or replace function cinema.inbox_sequence_5() returns void language plpgsql ${SECURITY_DEFINER_SQL} as $sequence$
declare
  ids regclass := pg_get_serial_sequence('cinema.inbox', 'id');
  highest bigint := (select max(id) from cinema.inbox);
begin
  if highest > coalesce(pg_sequence_last_value(ids), 0) then
    perform setval(ids, highest);
  end if;
end $sequence$;`;

const IMPORT_FUNCTION_SQL = `-- Puts the lines of an import into their places, including those of the inbox.
create or replace function cinema.take_in_5(this_import text) returns void language plpgsql as $take_in$
begin
  -- Who gives the import up waits here, and finds no line where this has succeeded.
  perform from cinema.incoming where import = this_import order by line limit 1 for update;
  with lines as (delete from cinema.incoming where import = this_import and part = 'inbox' returning *)
  insert into cinema.inbox(kind, verb, key, text, idempotency_key)
    select split_part(stream, '/', 1), name, substr(stream, strpos(stream, '/') + 1), nullif(text, ''),
      nullif(more, '')
    from lines order by line;
  perform cinema.take_in_3(this_import);
end $take_in$;`;

/** The `security definer` functions. PostgreSQL lets every role call them by default, so that grant is revoked. */
const PRIVILEGED_FUNCTIONS = ["post", "start", "tell", "cancel", "inbox_sequence_5"];

/** The names of the functions of this format. */
export const FUNCTIONS_5: readonly string[] = [
  ...PRIVILEGED_FUNCTIONS,
  ...["checked_json_5", "inbox_heads_5", "inbox_page_5", "take_in_5"],
];

const GRANTS = `revoke all on function ${PRIVILEGED_FUNCTIONS.map((name) => `cinema.${name}`).join(", ")} from public;`;

/**
 * The migration locks no table and changes no function that running nodes use. Its objects may already exist, if the
 * rows of an older store were copied into tables created by a later script.
 */
export const FORMAT_5: string =
  [INBOX_TABLE_SQL, POST_FUNCTION_SQL, PUBLIC_FUNCTIONS_SQL, READ_FUNCTIONS_SQL, IMPORT_FUNCTION_SQL, GRANTS].join(
    "\n\n",
  ) + "\n";
