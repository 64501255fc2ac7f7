/**
 * The rights on the objects that a migration creates. A grant on "all tables" does not cover tables created later, so
 * each role gets the rights that it has on the table `shard`, which every format has.
 * @module
 */

import { FUNCTIONS_5 } from "./format_5.ts";

/** Some tables and functions of a store, by their names in its schema. */
export interface StoreObjects {
  readonly tables: readonly string[];
  readonly functions: readonly string[];
}

/** What each format after the first creates, under today's names. */
export const NEW_IN_FORMAT: Readonly<Record<number, StoreObjects>> = {
  2: { tables: ["release", "run"], functions: ["change_shards_6"] },
  3: { tables: ["collection", "item", "tag"], functions: ["read_6", "take_in_3"] },
  4: { tables: ["cluster_key", "replica"], functions: [] },
  5: { tables: ["inbox"], functions: FUNCTIONS_5 },
  6: { tables: ["job", "dispatcher"], functions: ["commit_6", "read_jobs", "take_in_6"] },
};

/** The objects that the migrations from a format create. */
export function newerThan(format: number): StoreObjects {
  const added = Object.entries(NEW_IN_FORMAT).filter(([at]) => Number(at) > format).map(([, objects]) => objects);
  return { tables: added.flatMap(({ tables }) => tables), functions: added.flatMap(({ functions }) => functions) };
}

/** A query for each role's rights on `shard`. A table without any grant has no list, and so its owner's rights. */
export const SHARD_RIGHTS_SQL = `select relnamespace as home, grantee, privilege_type as what,
  case grantee when 0 then 'public' else grantee::regrole::text end as who,
  bool_or(privilege_type = 'UPDATE') over (partition by grantee) as is_writer
  from pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner))) where oid = 'cinema.shard'::regclass`;

/**
 * Grants new tables, their sequences and new functions. The cluster key and the `security definer` functions would let
 * a role that may only read change the store, so only writers get those.
 *
 * @param writersOnly The table that only writers get.
 */
export function grantsSql({ tables, functions }: StoreObjects, writersOnly = "cluster_key"): string {
  return `do $grants$
declare
  command text;
begin
  for command in with rights as (${SHARD_RIGHTS_SQL}),
    tables as (select oid::regclass as name, what, who from rights join pg_class on relnamespace = home
      where relname = any ('{${tables}}') and (is_writer or relname <> '${writersOnly}'))
    select format('grant %s on %s to %s', what, name, who) from tables
    union select format('grant %s on %s to %s', what, pg_get_serial_sequence(name::text, attname), who)
      from tables join pg_attribute on attrelid = name where attidentity <> '' and what in ('SELECT', 'UPDATE')
    union select format('grant execute on function %s to %s', oid::regprocedure, who) from rights
      join pg_proc on pronamespace = home where proname = any ('{${functions}}') and (is_writer or not prosecdef)
  loop
    execute command;
  end loop;
end $grants$;`;
}
