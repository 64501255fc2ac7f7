/**
 * The migration from format 3 to format 4, which adds what replicas need to find each other.
 * @module
 */

/**
 * The migration locks no table and changes no function that running nodes use. Its tables may already exist, if the
 * rows of a format 3 store were copied into tables created by a later script.
 */
export const FORMAT_4 = `-- The secret of the replicas. Whoever can read it can join them.
create table if not exists cinema.cluster_key(one boolean primary key default true check (one), key text not null);

-- Where each replica listens, by its name in the table "node".
create table if not exists cinema.replica(name text collate "C" not null primary key, addr text not null,
  added_at timestamptz not null default now());

-- Whoever could write to the store can use what is new.
do $grants$
declare
  writer text;
begin
  for writer in select distinct case grantee when 0 then 'public' else grantee::regrole::text end
    from pg_class, aclexplode(relacl) where oid = 'cinema.shard'::regclass and privilege_type = 'UPDATE'
  loop
    execute 'grant select, insert, update, delete on cinema.cluster_key, cinema.replica to ' || writer;
  end loop;
end $grants$;
`;
