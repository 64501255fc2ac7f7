/**
 * Repairs a store's functions after a schema rename, its sequences after logical replication, and its grants after an
 * upgrade that left some out. No repair changes a row, and any number of nodes can run the repairs concurrently.
 * @module
 */

import type { StatementRunner } from "./statement_runner.ts";
import { grantsSql, NEW_IN_FORMAT, SHARD_RIGHTS_SQL } from "./schema/grants.ts";
import { PACKET_FUNCTION } from "./schema/packet_script.ts";
import { INSUFFICIENT_PRIVILEGE, SEQUENCE_BEHIND, storeError } from "./store_error.ts";
import { REQUIRED_OBJECTS } from "./schema/tables.ts";
import { inSchema } from "./schema/schema_name.ts";

/** Rewrites the function bodies to reference their current schema. Replacing a function keeps its grants. */
const RENAME_IN_FUNCTIONS = `do $repair$
declare
  routine record;
begin
  perform pg_advisory_xact_lock('cinema.store'::regclass::oid::bigint);
  for routine in select oid, substring(prosrc from '"[^"]+"[.]') as named from pg_proc
    where pronamespace = (select relnamespace from pg_class where oid = 'cinema.store'::regclass)
      and proname in (${
        [...REQUIRED_OBJECTS.function, PACKET_FUNCTION].map((name) => `'${name}'`).join(
          ", ",
        )
      })
  loop
    if routine.named <> 'cinema.' then
      execute replace(pg_get_functiondef(routine.oid), routine.named, 'cinema.');
    end if;
  end loop;
end $repair$`;

/** A column that takes its values from a sequence. */
export interface SequenceColumn {
  readonly table: string;
  readonly column: string;
}

/** The SQLSTATE raised to roll back the trial update in `advanceSql`. */
const TRIAL_ROLLBACK_CODE = "ZS002";

function setvalSql({ table, column }: SequenceColumn): string {
  return `setval(pg_get_serial_sequence('cinema.${table}', '${column}'), max(${column})) from cinema.${table}`;
}

/**
 * Moves a sequence past the highest value of its column. The documented grants do not allow reading a sequence, so an
 * update that is rolled back finds out its next value. A table lock keeps other nodes from taking values while the
 * sequence is set. The inbox must not be locked, because applications write to it, so it has a function for this.
 */
function advanceSql({ table, column }: SequenceColumn): string {
  const advance = table === "inbox"
    ? "perform cinema.inbox_sequence_5();"
    : `lock table cinema.${table} in share row exclusive mode; perform ${setvalSql({ table, column })};`;
  return `do $repair$
declare
  highest bigint;
  drawn bigint;
begin
  if current_setting('transaction_read_only') = 'on' or not has_table_privilege('cinema.${table}', 'update') then
    return;
  end if;
  highest := (select max(${column}) from cinema.${table});
  begin
    update cinema.${table} set ${column} = default
      where ctid = (select ctid from cinema.${table} limit 1 for update skip locked) returning ${column} into drawn;
    raise sqlstate '${TRIAL_ROLLBACK_CODE}';
  exception
    when sqlstate '${TRIAL_ROLLBACK_CODE}' then
    when unique_violation then drawn := highest;
  end;
  if drawn <= highest then
    begin
      ${advance}
    exception when insufficient_privilege then
      raise sqlstate '${SEQUENCE_BEHIND}';
    end;
  else
    -- There is nothing to keep, so the commit need not wait for a standby.
    set local synchronous_commit to off;
  end if;
end $repair$`;
}

/** The objects of format 6. A later format grants its own in its migration. */
const QUEUE_OBJECTS = NEW_IN_FORMAT[6]!;

/** Grants the objects of queues, if this role may. Concurrent grants on one table would fail, hence the lock. */
const GRANT_QUEUE_OBJECTS = `do $repair$ begin
  if current_setting('transaction_read_only') = 'off'
    and (select pg_has_role(relowner, 'usage') from pg_class where oid = 'cinema.job'::regclass) then
    perform pg_advisory_xact_lock('cinema.store'::regclass::oid::bigint);
    ${grantsSql(QUEUE_OBJECTS)}
  end if;
end $repair$`;

/**
 * Lists each role that lacks rights on the tables of queues, those rights, and whether this role lacks them too. A role
 * that may read the older sequences, as `pg_dump` must, also needs that of jobs.
 */
const MISSING_GRANTS_SQL = `select who, string_agg(distinct lower(what), ', '),
    bool_or(has_table_privilege('cinema.shard', what) and not has_table_privilege(name, what))::int
  from (${SHARD_RIGHTS_SQL}) as rights, unnest(array['cinema.job', 'cinema.dispatcher']) as name
  where what in ('SELECT', 'INSERT', 'UPDATE', 'DELETE') and not has_table_privilege(grantee, name, what)
    or what = 'SELECT' and has_sequence_privilege(grantee, 'cinema.collection_id_seq', 'select')
      and not has_sequence_privilege(grantee, 'cinema.job_serial_seq', 'select')
  group by who`;

/** Updates the functions after `ALTER SCHEMA ... RENAME`, which leaves their bodies referring to `formerName`. */
export async function repairFunctions(database: StatementRunner, schema: string, formerName: string): Promise<void> {
  const { fault } = await database.query(inSchema(RENAME_IN_FUNCTIONS, schema), []);
  if (fault === undefined) return;
  const action = `Cannot open ${database.name}: its schema was renamed, and its functions still use "${formerName}". ` +
    "Open it once as the role that owns them, which updates them, or rename the schema back. The update has failed";
  throw storeError(action, fault, "");
}

/**
 * Advances the sequences, which logical replication omits. Returns a warning for each one whose check has failed.
 *
 * @throws {StoreError} If one lags, and this role may not set it.
 */
export async function repairSequences(
  database: StatementRunner,
  schema: string,
  columns: readonly SequenceColumn[],
): Promise<readonly string[]> {
  const statements: string[] = [];
  const warnings: string[] = [];
  for (const column of columns) {
    const { fault } = await database.write(inSchema(advanceSql(column), schema), []);
    if (fault === undefined || fault.code === INSUFFICIENT_PRIVILEGE) continue;
    const statement = `select ${inSchema(setvalSql(column), schema)}`;
    const { message } = storeError(`the sequence of "${column.table}" could not be checked`, fault, "");
    if (fault.code === SEQUENCE_BEHIND) statements.push(statement);
    else warnings.push(`${message}. After logical replication, stop all nodes and run: ${statement}`);
  }
  if (statements.length === 0) return warnings;
  const why = "a sequence is behind the rows of its table, as after logical replication, and this role may not set it";
  throw database.openError("damaged", `${why}. Have the table's owner run: ${statements.join("; ")}`);
}

/**
 * Gives each role the rights on the tables of queues that it has on `shard`. Returns a warning if other roles still
 * lack some, because this role may not grant them.
 *
 * @throws {StoreError} If this role still lacks some.
 */
export async function repairGrants(database: StatementRunner, schema: string): Promise<readonly string[]> {
  await database.write(inSchema(GRANT_QUEUE_OBJECTS, schema), []);
  const missing = await database.ask("look for the grants", inSchema(MISSING_GRANTS_SQL, schema), []);
  if (missing.length === 0) return [];
  const functions = QUEUE_OBJECTS.functions.map((name) => `cinema.${name}`).join(", ");
  const statements = missing.flatMap(([role, rights]) => [
    `grant ${rights} on ${inSchema("cinema.job, cinema.dispatcher", schema)} to ${role}`,
    `grant select on ${inSchema("cinema.job_serial_seq", schema)} to ${role}`,
    `grant execute on function ${inSchema(functions, schema)} to ${role}`,
  ]);
  const why = "the tables of queues lack the grants of the other tables, so jobs or backups fail. " +
    `Have their owner run: ${statements.join("; ")}`;
  if (missing.some(([, , isOwn]) => Number(isOwn) === 1)) throw database.openError("read-only", why);
  return [why];
}
