/**
 * Repairs a store's functions after a schema rename, and its sequence after logical replication. Neither repair changes
 * a row, and any number of nodes can run the repairs concurrently.
 * @module
 */

import type { StatementRunner } from "./statement_runner.ts";
import { PACKET_FUNCTION } from "./schema/packet_script.ts";
import { SEQUENCE_BEHIND, storeError } from "./store_error.ts";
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

/** The SQLSTATE raised to roll back the trial insert in `ADVANCE_SEQUENCE`. */
const TRIAL_ROLLBACK_CODE = "ZS002";

const SET_SEQUENCE = "setval(pg_get_serial_sequence('cinema.collection', 'id'), max(id)) from cinema.collection";

/**
 * Moves the sequence of collection ids past the highest one. The documented grants do not allow reading a sequence, so
 * an insert that is rolled back finds out its next value. A table lock keeps other nodes from taking ids while the
 * sequence is set.
 */
const ADVANCE_SEQUENCE = `do $repair$
declare
  highest bigint;
  drawn bigint;
begin
  if current_setting('transaction_read_only') = 'on' or not has_table_privilege('cinema.collection', 'insert') then
    return;
  end if;
  highest := (select max(id) from cinema.collection);
  if highest is null then
    return;
  end if;
  begin
    insert into cinema.collection(name) values ('') on conflict do nothing returning id into drawn;
    raise sqlstate '${TRIAL_ROLLBACK_CODE}';
  exception when sqlstate '${TRIAL_ROLLBACK_CODE}' then
  end;
  if drawn > highest then
    -- There is nothing to keep, so the commit need not wait for a standby.
    set local synchronous_commit to off;
    return;
  end if;
  if not has_sequence_privilege(pg_get_serial_sequence('cinema.collection', 'id'), 'update') then
    raise sqlstate '${SEQUENCE_BEHIND}';
  end if;
  lock table cinema.collection in share row exclusive mode;
  perform ${SET_SEQUENCE};
end $repair$`;

/** Updates the functions after `ALTER SCHEMA ... RENAME`, which leaves their bodies referring to `formerName`. */
export async function repairFunctions(database: StatementRunner, schema: string, formerName: string): Promise<void> {
  const { fault } = await database.query(inSchema(RENAME_IN_FUNCTIONS, schema), []);
  if (fault === undefined) return;
  const action = `Cannot open ${database.name}: its schema was renamed, and its functions still use "${formerName}". ` +
    "Open it once as the role that owns them, which updates them, or rename the schema back. The update has failed";
  throw storeError(action, fault, "");
}

/** Advances the collection id sequence, which logical replication omits. Fails only if it lags and cannot be set. */
export async function repairSequence(database: StatementRunner, schema: string): Promise<void> {
  const { fault } = await database.write(inSchema(ADVANCE_SEQUENCE, schema), []);
  if (fault?.code !== SEQUENCE_BEHIND) return;
  const why =
    'the sequence of its table "collection" is behind the rows, as after logical replication, and this role ' +
    `may not set it. Have the table's owner run: select ${inSchema(SET_SEQUENCE, schema)}`;
  throw database.openError("damaged", why, { cause: fault.cause });
}
