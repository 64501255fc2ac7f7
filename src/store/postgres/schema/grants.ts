/**
 * The rights on the objects that a migration creates. A grant on "all tables" does not cover tables created later, so
 * each role gets the rights that it has on the table `shard`, which every format has.
 * @module
 */

/** The tables and functions that a migration creates, by their names in the schema. */
export interface NewObjects {
  readonly tables: readonly string[];
  readonly functions?: readonly string[];
}

/** A query for each role's rights on `shard`. A table without any grant has no list, and so its owner's rights. */
export const SHARD_RIGHTS_SQL = `select relnamespace as home, grantee, privilege_type as what,
  case grantee when 0 then 'public' else grantee::regrole::text end as who,
  bool_or(privilege_type = 'UPDATE') over (partition by grantee) as is_writer
  from pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner))) where oid = 'cinema.shard'::regclass`;

/**
 * Grants new tables, their sequences and new functions. The cluster key and the `security definer` functions would let
 * a role that may only read change the store, so only writers get those.
 */
export function grantsSql({ tables, functions = [] }: NewObjects): string {
  return `do $grants$
declare
  command text;
begin
  for command in with rights as (${SHARD_RIGHTS_SQL}),
    tables as (select oid::regclass as name, what, who from rights join pg_class on relnamespace = home
      where relname = any ('{${tables}}') and (is_writer or relname <> 'cluster_key'))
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
