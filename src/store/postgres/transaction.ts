/**
 * Runs SQL in the application's own transaction, whichever client or query builder has opened it.
 *
 * The statements have no parameters, so that any client will do.
 * @module
 */

import { inSchema } from "./schema/schema_name.ts";

/**
 * An open PostgreSQL transaction of your own: the argument of `sql.begin()` of `npm:postgres`, a client of `npm:pg`
 * after `begin`, or a function that runs SQL in the transaction and returns the result. The `tx` of a query builder
 * must be wrapped in such a function:
 *
 * - Drizzle: `(text) => tx.execute(text)`
 * - Kysely: `(text) => sql.raw(text).execute(tx)`
 * - Knex: `(text) => tx.raw(text)`
 */
export type Transaction =
  | { unsafe(sql: string): PromiseLike<unknown> }
  | { query(sql: string): PromiseLike<unknown> }
  | ((sql: string) => PromiseLike<unknown>);

/** A setting that ends with its transaction, so a later statement sees it only if it runs in the same one. */
const TRANSACTION_MARKER = "'cinema_store.entered'";

const IS_IN_TRANSACTION_SQL = `current_setting(${TRANSACTION_MARKER}, true) = 'on'`;

/** What a statement returns in place of its value if it runs outside of the transaction. */
const OUTSIDE_TRANSACTION = "~outside";

/** The application's own transaction, in which the store's functions can be called. */
export class UserTransaction {
  readonly #run: (sql: string) => PromiseLike<unknown>;
  readonly #schema: string;

  /** @throws {TypeError} If `given` cannot run SQL. */
  constructor(given: Transaction, schema: string) {
    this.#run = sqlRunnerOf(given);
    this.#schema = schema;
  }

  /**
   * Marks the transaction as entered, and returns the value of a text expression. It writes nothing, and must precede
   * `call`.
   */
  enter(expression: string): Promise<string> {
    return this.#valueOf(
      `select ${expression} as value where set_config(${TRANSACTION_MARKER}, 'on', true) is not null`,
    );
  }

  /**
   * Returns the value of a text expression, which is evaluated only within the transaction that was entered.
   *
   * @throws {TypeError} For a pool, or a transaction that has ended.
   */
  async call(expression: string): Promise<string> {
    const value = await this.#valueOf(selectInTransactionSql(expression));
    if (value === OUTSIDE_TRANSACTION) throw noTransactionError();
    return value;
  }

  /**
   * Runs a `with` clause that writes only inside the transaction that was entered. `queries` builds the clause, and
   * must make each write depend on the SQL condition that it is given. Returns the number of rows of the query named
   * `written`, or undefined if the statement ran outside that transaction.
   */
  async write(queries: (isInside: string) => string): Promise<number | undefined> {
    const value = await this.#valueOf(
      `with ${queries(IS_IN_TRANSACTION_SQL)} ${selectInTransactionSql("(select count(*) from written)::text")}`,
    );
    return value === OUTSIDE_TRANSACTION ? undefined : Number(value);
  }

  /** Runs any statement, in which `cinema.` stands for the schema of the store. */
  run(sql: string): PromiseLike<unknown> {
    return this.#run(inSchema(sql, this.#schema));
  }

  async #valueOf(sql: string): Promise<string> {
    const result = await this.run(sql) as { readonly rows?: readonly object[] } | object[] | undefined;
    const [value] = Object.values((Array.isArray(result) ? result : result?.rows)?.[0] ?? {});
    if (typeof value === "string") return value;
    throw new TypeError("The function for the transaction returned no rows. It must run the SQL and return the result");
  }
}

function selectInTransactionSql(expression: string): string {
  return `select case when ${IS_IN_TRANSACTION_SQL} then ${expression} else '${OUTSIDE_TRANSACTION}' end as value`;
}

/** The error for a pool in place of a transaction, or for a transaction that has ended. */
export function noTransactionError(): TypeError {
  return new TypeError(
    "No transaction is open on this connection. Pass the transaction instead of the pool, and await the call " +
      "before the transaction ends",
  );
}

/**
 * Runs SQL in a transaction. A query builder may wrap the driver's error in one whose message is the SQL, which the
 * program has not written. Such an error gets the message and the `code` of its cause.
 *
 * @throws {TypeError} If `given` cannot run SQL.
 */
export function sqlRunnerOf(given: Transaction): (sql: string) => Promise<unknown> {
  const run = rawRunnerOf(given);
  return async (sql) => {
    try {
      return await run(sql);
    } catch (error) {
      if (!(error instanceof Error && error.cause instanceof Error) || "code" in error) throw error;
      const cause = driverErrorOf(error) ?? error.cause;
      throw Object.assign(new Error(cause.message, { cause }), "code" in cause && { code: cause.code });
    }
  };
}

/** The SQLSTATE of a statement in a transaction that an earlier error has aborted. */
export const IN_FAILED_TRANSACTION = "25P02";

/** An error of a driver or of a library around it. */
type CodedError = Error & { readonly code: unknown };

/**
 * Finds the driver's error in a chain of causes. Wrappers may have a `code` too, so it prefers the error that names the
 * server's `routine`. The search ends before the first error for which `isBarrier` holds.
 */
export function driverErrorOf(error: unknown, isBarrier?: (error: Error) => boolean): CodedError | undefined {
  const chain = new Set<Error>();
  for (let link = error; link instanceof Error && !chain.has(link) && !isBarrier?.(link); link = link.cause) {
    chain.add(link);
  }
  const coded = [...chain].filter((link): link is CodedError => "code" in link);
  return coded.find((link) => "routine" in link && link.routine !== undefined) ?? coded[0];
}

/** Appends `advice` to a server error that has this SQLSTATE, even if a query builder has wrapped it. */
export function withAdvice(error: unknown, code: string, advice: string): unknown {
  const cause = driverErrorOf(error);
  if (cause?.code !== code) return error;
  return Object.assign(new Error(`${cause.message}. ${advice}`, { cause }), { code });
}

/**
 * Whether a value is Knex or one of its transactions. Both are functions, so the compiler mistakes them for a function
 * that runs SQL.
 */
export function isKnex(value: unknown): boolean {
  return typeof value === "function" && "raw" in value && "queryBuilder" in value;
}

function rawRunnerOf(given: Transaction): (sql: string) => PromiseLike<unknown> {
  const client = given as Partial<Record<"unsafe" | "query", (sql: string) => PromiseLike<unknown>>> | null | undefined;
  // A transaction of `npm:postgres` is a function too.
  if (typeof client?.unsafe === "function") return (sql) => client.unsafe!(sql);
  if (isKnex(given)) throw new TypeError("Cannot use a transaction of Knex as it is: pass (text) => tx.raw(text)");
  if (typeof given === "function") return given;
  if (typeof client?.query === "function") return (sql) => client.query!(sql);
  throw new TypeError(
    "Cannot use this value as a transaction. Pass a transaction of postgres, a client of pg, or a function that runs " +
      "SQL, such as (sql) => tx.execute(sql)",
  );
}

/** Encodes a string as a base64 SQL expression, so that no client or `inSchema` can misread its content. */
export function literal(text: string | undefined): string {
  if (text === undefined) return "null";
  return `convert_from(decode('${new TextEncoder().encode(text).toBase64()}', 'base64'), 'UTF8')`;
}
