/**
 * Adapts the database clients that a `transaction` step accepts.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import { isKnex, type Transaction } from "../../store/postgres/transaction.ts";

/**
 * The database argument of {@linkcode WorkflowContext.transaction}: a client of `npm:postgres`, a `Pool` of `npm:pg`,
 * or a function. The function begins a transaction, calls `run` with it and with a way to run SQL in it, and commits
 * unless `run` throws.
 *
 * - Drizzle: `(run) => db.transaction((tx) => run(tx, (text) => tx.execute(text)))`
 * - Kysely: `(run) => db.transaction().execute((tx) => run(tx, (text) => sql.raw(text).execute(tx)))`
 * - Knex: `(run) => knex.transaction((tx) => run(tx, (text) => tx.raw(text)))`
 *
 * @typeParam T The transaction object that the step receives.
 *
 * @example A fake for tests on a `MemoryStore`
 * ```ts
 * import type { Database } from "@cinema/cinema/durable";
 *
 * const ledger: number[] = [];
 * const fake: Database<number[]> = async (run) => {
 *   const added: number[] = [];
 *   await run(added);
 *   ledger.push(...added);
 * };
 * ```
 */
export type Database<T> =
  | { begin(options: string, run: (tx: T) => never): unknown }
  | { readonly totalCount: number; connect(done: (error: never, client: T | undefined, release: never) => void): void }
  | ((run: (tx: T, transaction?: Transaction) => Promise<void>) => PromiseLike<unknown>);

type Run = (tx: unknown, transaction?: Transaction) => Promise<void>;

interface PostgresJs {
  begin(run: (tx: Transaction) => Promise<void>): PromiseLike<unknown>;
}

interface TransactionPool {
  readonly totalCount: number;
  connect(): Promise<{
    query(sql: string): Promise<unknown>;
    on(event: "error", listener: (error: unknown) => void): unknown;
    off(event: "error", listener: (error: unknown) => void): unknown;
    release(isBroken: boolean): void;
  }>;
}

/** Throws a `TypeError` that names the step, unless `value` has the shape of a {@linkcode Database}. */
export function checkDatabase(name: string, value: unknown): void {
  if (isKnex(value)) {
    throw new TypeError(
      `Cannot run the transaction "${name}" on Knex as it is: pass ` +
        "(run) => knex.transaction((tx) => run(tx, (text) => tx.raw(text)))",
    );
  }
  const { begin, totalCount } = (value ?? {}) as Partial<PostgresJs & TransactionPool>;
  if (typeof value === "function" || typeof begin === "function" || typeof totalCount === "number") return;
  throw new TypeError(
    `Cannot run the transaction "${name}": its second argument must be a client of postgres, a Pool of pg, or a ` +
      "function such as (run) => db.transaction((tx) => run(tx, (text) => tx.execute(text)))",
  );
}

/** Calls `run` within a new transaction, and commits that unless `run` throws. */
export function inTransaction(database: Database<unknown>, run: Run): PromiseLike<unknown> {
  // A client of `npm:postgres` is a function too.
  if ("begin" in database) return (database as unknown as PostgresJs).begin((tx) => run(tx, tx));
  return typeof database === "function" ? database(run) : inPgTransaction(database as unknown as TransactionPool, run);
}

async function inPgTransaction(pool: TransactionPool, run: Run): Promise<void> {
  const client = await pool.connect();
  // Without a listener, a connection that the server closes would end the process.
  const onError = ignore("The next statement fails");
  client.on("error", onError);
  let isBroken = false;
  try {
    await client.query("begin");
    await run(client, client);
    await client.query("commit");
  } catch (error) {
    isBroken = await client.query("rollback").then(() => false, () => true);
    throw error;
  } finally {
    if (!isBroken) client.off("error", onError);
    client.release(isBroken);
  }
}
