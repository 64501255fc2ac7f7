/**
 * The SQL function that writes a commit, and the layout of its arguments. It is part of format 2.
 * @module
 */

/** Error code of `commit`: a claim no longer holds. */
export const FENCED = "ZC001";
/** Error code of `commit`: a message or idempotency key was already handled. */
export const HANDLED = "ZC002";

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
  timers: { shard: "text", stream: "text", name: "text", due_at: "bigint", text: "json", version: "int", tries: "int" },
  tells: {
    shard: "text",
    position: "bigint",
    n: "int",
    target: "text",
    text: "json",
    version: "int",
    tries: "int",
    at: "bigint",
  },
  runs: {
    shard: "text",
    stream: "text",
    status: "text",
    version: "json",
    started_at: "bigint",
    ended_at: "bigint",
    error: "json",
  },
} as const;

/** The name of a list. */
export type ListName = keyof typeof LISTS;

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
export const COMMIT_FUNCTION: string =
  `-- Writes a commit: all of it, or nothing. Each argument is a column of the rows that it has.
create function cinema.commit_2(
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
  update cinema.shard as s set position = s.position + r.turns, indexed = s.indexed + r.turns
    from ${rows("claims")}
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
    delete from cinema.run as t using ${rows("deleted")} where t.stream = r.stream;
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
  if runs_stream is not null then
    insert into cinema.run select stream, shard, split_part(stream, '/', 1), status, version,
      coalesce(started_at, (select at from cinema.event as e where e.stream = r.stream order by seq limit 1), 0),
      case when status in ('done', 'undone') then
        coalesce(ended_at, (select at from cinema.event as e where e.stream = r.stream order by seq desc limit 1), 0)
      end, error from ${rows("runs")}
      on conflict (stream) do update
      set status = excluded.status, version = excluded.version, ended_at = excluded.ended_at, error = excluded.error;
  end if;
end $commit$;`;
