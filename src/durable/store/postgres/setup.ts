/**
 * Finds the tables of a PostgreSQL store, makes those that are missing, and refuses those that do not fit.
 * @module
 */

import { StoreError, type StoreErrorReason } from "../../errors.ts";
import { SHARDS } from "../../limits.ts";
import { SHARD_HASH } from "../shard_of.ts";
import type { Database } from "./database.ts";
import { storeError } from "./store_error.ts";
import { FORMATS, inSchema, SCHEMA } from "./tables.ts";

/** The most shards per kind. It is limited because a node claims them one by one. */
const SHARDS_MAX = 4_096;

/** The longest name of a schema: PostgreSQL cuts longer ones off without an error. */
const SCHEMA_BYTES_MAX = 63;

/** Options of {@linkcode PostgresStore.script}. */
export interface PostgresTablesOptions {
  /**
   * The schema that holds the tables. Each cluster needs its own; with separate schemas, clusters can share a database.
   *
   * @default {"cinema"}
   */
  readonly schema?: string;
  /**
   * The number of shards into which the actors of each kind are divided. A shard is the unit that moves between nodes.
   * The number is fixed when the tables are created.
   *
   * @default {64}
   */
  readonly shards?: number;
}

/** What is found in a schema. */
interface Found {
  readonly database: string;
  readonly encoding: string;
  readonly hasSchema: boolean;
  /** The latest format of the tables; 0 where there are none. */
  readonly format: number;
  readonly shards: number | undefined;
  readonly hash: string | undefined;
}

/** Throws if an option is invalid. */
export function checkTables({ schema = SCHEMA, shards = SHARDS }: PostgresTablesOptions): void {
  const isName = /^[\p{L}_][\p{L}\p{N}_-]*$/u.test(schema);
  if (!isName || new TextEncoder().encode(schema).length > SCHEMA_BYTES_MAX) {
    const rule = `it has letters, digits, "_" and "-", and at most ${SCHEMA_BYTES_MAX} bytes`;
    throw new TypeError(`Cannot use "${schema}" as the name of a schema: ${rule}`);
  }
  if (!Number.isInteger(shards) || shards < 1 || shards > SHARDS_MAX) {
    throw new RangeError(`Cannot divide a kind into ${shards} shards: it must be an integer from 1 to ${SHARDS_MAX}`);
  }
}

/** The statements that make a schema with the tables. */
export function scriptFor(options: PostgresTablesOptions): string {
  checkTables(options);
  return [schemaFor(options), ...FORMATS.map((text, at) => tablesOf(at + 1, text, options))].join("\n");
}

function schemaFor({ schema = SCHEMA }: PostgresTablesOptions): string {
  return `create schema if not exists "${schema}";\n`;
}

/** The statements that create or migrate to one format. */
function tablesOf(format: number, text: string, { schema = SCHEMA, shards = SHARDS }: PostgresTablesOptions): string {
  // If two nodes race, one fails on this insert at the latest, and then finds the tables ready.
  return inSchema(`${text}\ninsert into cinema.store values (${format}, ${shards}, '${SHARD_HASH}');\n`, schema);
}

/**
 * Creates the tables or migrates them to the latest format, and returns the number of shards per kind.
 *
 * @throws {StoreError} When they cannot be used.
 */
export async function prepareTables(
  database: Database,
  options: PostgresTablesOptions,
  formats: readonly string[] = FORMATS,
): Promise<number> {
  const { schema = SCHEMA } = options;
  let found = await look(database, schema);
  database.name = `PostgreSQL ${found.database}.${schema}`;
  const refuse = (reason: StoreErrorReason, text: string): never => {
    throw new StoreError(reason, `Cannot open ${database.name}: ${text}`);
  };
  if (found.encoding !== "UTF8") refuse("unreadable", `its encoding is ${found.encoding}, and must be UTF8`);
  const latest = formats.length;
  while (found.format < latest) {
    const before = found.format;
    const { shards = options.shards ?? SHARDS } = found;
    const text = tablesOf(before + 1, formats[before]!, { schema, shards });
    const answer = await database.writeLong(found.hasSchema ? text : schemaFor(options) + text, []);
    found = await look(database, schema);
    // The statement may have failed because another node ran it first.
    if (found.format > before || answer.rows !== undefined) continue;
    const { code = "" } = answer.fault;
    if (/^42(?:P07|710|723)$/.test(code)) refuse("foreign", "the schema has tables of another program");
    const hint = code === "42501" ? ". Somebody who may do it can run what PostgresStore.script() returns" : "";
    throw storeError(`Cannot make the tables of ${database.name}`, answer.fault, hint);
  }
  const { format, shards = 0, hash } = found;
  if (format > latest) refuse("version", `it has format ${format}, and this version of Cinema knows ${latest}`);
  if (hash !== SHARD_HASH) {
    refuse("shards", `it divides keys by "${hash}", and this version of Cinema by "${SHARD_HASH}"`);
  }
  if (shards !== (options.shards ?? shards)) refuse("shards", `it has ${shards} shards, and not ${options.shards}`);
  return shards;
}

async function look(database: Database, schema: string): Promise<Found> {
  const action = "look for the tables";
  const [row] = await database.ask(action, LOOK, [`"${schema}"`, `"${schema}".store`]);
  const [name, encoding, hasSchema, columns] = row!;
  const found = { database: `${name}`, encoding: `${encoding}`, hasSchema: Number(hasSchema) > 0 };
  if (Number(columns) === 0) return { ...found, format: 0, shards: undefined, hash: undefined };
  if (Number(columns) < 3) {
    throw new StoreError("foreign", `Cannot open PostgreSQL ${name}.${schema}: it has tables of another program`);
  }
  const [latest] = await database.ask(action, inSchema(LATEST, schema), []);
  const [format = 0, shards, hash] = latest ?? [];
  if (Number(format) < 1) {
    const why = 'its table "store" names no format that a release of Cinema has written';
    throw new StoreError("version", `Cannot open PostgreSQL ${name}.${schema}: ${why}`);
  }
  return { ...found, format: Number(format), shards: Number(shards), hash: `${hash}` };
}

/** The database's name and encoding, whether schema $1 exists, and how many expected columns table $2 has. */
const LOOK = `select current_database(), current_setting('server_encoding'),
  (select count(*) from pg_namespace where oid = to_regnamespace($1)),
  (select count(*) filter (where attname in ('format', 'shards', 'hash')) from pg_attribute
    where attrelid = to_regclass($2) and attnum > 0)`;

const LATEST = "select format, shards, hash from cinema.store order by format desc limit 1";
