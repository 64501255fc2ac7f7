/**
 * The database of a `transaction` step, through each client and query builder that the manual names.
 *
 * @module
 */

import { drizzle } from "drizzle-orm/node-postgres";
import { Kysely, PostgresDialect, sql as raw } from "kysely";
// @ts-types="@types/pg"
import pg from "pg";
import postgres from "postgres";
import type { Database } from "@cinema/cinema/durable";
import { systemClock, waitAtMost } from "../../src/actor/spi.ts";

/** A database, and how a step runs SQL in its transactions. */
export interface Driver<Tx = unknown> {
  readonly database: Database<Tx>;
  run(tx: Tx, text: string): PromiseLike<unknown>;
}

/** The drivers for one URL. `await using` closes their connections. */
export interface Drivers extends AsyncDisposable {
  readonly all: Readonly<Record<"postgres" | "pg" | "drizzle" | "kysely", Driver>>;
  readonly sql: postgres.Sql;
  readonly pool: pg.Pool;
}

function driver<Tx>(database: Database<Tx>, run: (tx: Tx, text: string) => PromiseLike<unknown>): Driver {
  return { database, run } as Driver;
}

/** Kysely's transactions are serializable. */
export function driversFor(url: string): Drivers {
  const sql = postgres(url, { backoff: () => 0.5, onnotice: () => {}, prepare: false });
  const pool = new pg.Pool({ connectionString: url }).on("error", () => {});
  pool.on("connect", (client) => client.on("error", () => {}));
  const orm = drizzle(pool);
  const builder = new Kysely({ dialect: new PostgresDialect({ pool }) });
  const all = {
    postgres: driver(sql, (tx, text) => tx.unsafe(text)),
    pg: driver(pool, (tx, text) => tx.query(text)),
    drizzle: driver<Pick<typeof orm, "execute">>(
      (run) => orm.transaction((tx) => run(tx, (text) => tx.execute(text))),
      (tx, text) => tx.execute(text),
    ),
    kysely: driver<typeof builder>(
      (run) =>
        builder.transaction().setIsolationLevel("serializable")
          .execute((tx) => run(tx, (text) => raw.raw(text).execute(tx))),
      (tx, text) => raw.raw(text).execute(tx),
    ),
  };
  return {
    all,
    sql,
    pool,
    async [Symbol.asyncDispose]() {
      // Drizzle never releases a client whose `begin` has failed, and the pool would wait for it.
      await Promise.all([sql.end({ timeout: 1 }), waitAtMost(systemClock, 5_000, pool.end())]);
    },
  };
}
