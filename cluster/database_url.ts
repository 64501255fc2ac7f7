/**
 * Makes a PostgreSQL client from a URL as providers print it.
 * @module
 */

import postgres from "postgres";
import { SCHEMA } from "../src/durable/store/postgres/tables.ts";

/** A client, and the schema that has the store's tables. */
export interface Connected {
  readonly sql: postgres.Sql;
  readonly schema: string;
}

/** Makes a client, which ends with the parts. It connects at its first query. */
export function connectTo(url: string, parts: AsyncDisposableStack): Promise<Connected> {
  const sql = postgres(url, { backoff: 0.5 });
  parts.defer(() => sql.end({ timeout: 1 }));
  return Promise.resolve({ sql, schema: SCHEMA });
}
