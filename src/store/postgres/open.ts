/**
 * The two ways to open a PostgreSQL store: to run actors on it, or only to call and read.
 * @module
 */

import { systemClock } from "../../base/clock.ts";
import { warn } from "../../base/log.ts";
import type { PgPool, PostgresJsClient } from "./client.ts";
import { checkClient, clientFrom, warningsAbout } from "./client_check.ts";
import { StatementRunner } from "./statement_runner.ts";
import { PostgresEngine } from "./engine.ts";
import { checkIntegrity, type IntegrityFindings } from "./integrity.ts";
import { checkTableOptions, type PostgresTablesOptions } from "./schema/script.ts";
import { findTables, prepareTables, type UpgradeWait } from "./setup.ts";
import { DEFAULT_SCHEMA } from "./schema/schema_name.ts";

/** The default timeout: longer than a server takes to restart. */
const TIMEOUT_MS = 10_000;

type Options = PostgresTablesOptions & { readonly timeout?: number };

/** Creates, upgrades, checks and repairs the tables as necessary. */
export function openAndMigrate(client: PostgresJsClient | PgPool, options: Options): Promise<PostgresEngine> {
  return open(client, options, async (database, wait, schema) => {
    await database.followRecoveries();
    const shards = await prepareTables(database, options, wait);
    return { shards, ...await checkIntegrity({ database, schema, shards }) };
  });
}

/** Opens the store for a `Caller`. May create a new store, but never alters existing tables. */
export function openForCaller(
  client: PostgresJsClient | PgPool,
  options: Options & { readonly create?: boolean },
): Promise<PostgresEngine> {
  return open(client, options, async (database, wait) => {
    return { shards: await findTables(database, options, wait), warnings: [], defect: undefined };
  });
}

async function open(
  client: PostgresJsClient | PgPool,
  options: Options,
  prepare: (
    database: StatementRunner,
    wait: UpgradeWait,
    schema: string,
  ) => Promise<IntegrityFindings & { readonly shards: number }>,
): Promise<PostgresEngine> {
  const { schema = DEFAULT_SCHEMA, timeout = TIMEOUT_MS } = options;
  checkTableOptions(options);
  if (!(timeout > 0 && timeout < Infinity)) {
    throw new RangeError(`Cannot wait ${timeout} ms for an answer: timeout must be finite and greater than 0`);
  }
  const clock = systemClock;
  const wrapped = clientFrom(client);
  const database = new StatementRunner({ client: wrapped, clock, timeoutMs: timeout });
  try {
    database.isOpening = true;
    await checkClient(wrapped, database);
    const serverWarnings = await database.readSettings();
    const { shards, warnings, defect } = await prepare(database, { clock, timeoutMs: timeout }, schema);
    database.isOpening = false;
    for (const warning of [...serverWarnings, ...warningsAbout(wrapped), ...warnings]) {
      warn("postgres-setup", database.name, `${database.name}: ${warning}`);
    }
    return new PostgresEngine({ database, clock, schema, shards, defect });
  } catch (error) {
    await database.stopRetrying();
    database.leave();
    throw error;
  }
}
