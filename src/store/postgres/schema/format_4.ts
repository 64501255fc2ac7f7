/**
 * The migration from format 3 to format 4, which adds what replicas need to find each other.
 * @module
 */

/**
 * The migration locks no table and changes no function that running nodes use. Its tables may already exist, if the
 * rows of a format 3 store were copied into tables created by a later script.
 */
// deno-lint-ignore no-inferrable-types -- `isolatedDeclarations` demands the type.
export const FORMAT_4: string = `-- The secret of the replicas. Whoever can read it can join them.
create table if not exists cinema.cluster_key(one boolean primary key default true check (one), key text not null);

-- Where each replica listens, by its name in the table "node".
create table if not exists cinema.replica(name text collate "C" not null primary key, addr text not null,
  added_at timestamptz not null default now());
`;
