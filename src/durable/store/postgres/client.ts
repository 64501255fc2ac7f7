/**
 * One interface over the two supported PostgreSQL clients. They are recognized by their shape, so that this package
 * depends on neither.
 * @module
 */

/** The part of `postgres()` from `npm:postgres` that the store uses. */
export interface PostgresJsClient {
  /** Runs a statement. */
  unsafe(text: string, parameters?: (string | null)[], options?: { prepare?: boolean }): {
    /** Its rows as arrays. */
    values(): PromiseLike<readonly unknown[]>;
  };
}

/** The part of `new Pool()` from `npm:pg` that the store uses. */
export interface PgPool {
  /** The number of connections. It distinguishes a pool from a single `Client`, which does not reconnect. */
  readonly totalCount: number;
  /** Runs a statement. */
  query(
    query: { text: string; values: (string | null)[]; name?: string; rowMode: "array" },
  ): Promise<{ rows: unknown[] }>;
  /** Calls `listener` when an idle connection fails. */
  on(event: "error", listener: (error: Error) => void): unknown;
  /** Removes the listener. */
  off(event: "error", listener: (error: Error) => void): unknown;
}

/** A row's columns, in order. 64-bit integers are strings, unless the program has configured its client otherwise. */
export type Row = readonly unknown[];

/** A statement parameter; `null` is SQL's NULL. */
export type Parameter = string | null;

/** How a statement is run. */
export interface RunOptions {
  /** Whether the server may keep its plan for the next time. */
  readonly isPrepared: boolean;
  /** Ms after which the caller stops waiting, so the client may drop the connection. */
  readonly timeoutMs: number;
}

/** A client of either kind. */
export interface Client {
  /** Runs a statement, which is a transaction of its own. Without parameters the text can have several. */
  run(text: string, parameters: readonly Parameter[], options: RunOptions): Promise<readonly Row[]>;
  /** Detaches the closed store from the client, which stays open. */
  leave(): void;
}

/** Wraps the program's client. */
export function clientFrom(client: PostgresJsClient | PgPool): Client {
  if (typeof (client as Partial<PostgresJsClient> | undefined)?.unsafe === "function") {
    return new PostgresJs(client as PostgresJsClient);
  }
  const { query, totalCount } = (client ?? {}) as Partial<PgPool>;
  if (typeof query === "function" && totalCount !== undefined) return new Pg(client as PgPool);
  const what = typeof query === "function" ? "a single connection, which does not connect again" : String(client);
  throw new TypeError(`Cannot use ${what}: give what \`postgres()\` returns, or a \`Pool\` of \`pg\``);
}

class PostgresJs implements Client {
  readonly #client: PostgresJsClient;

  constructor(client: PostgresJsClient) {
    this.#client = client;
  }

  async run(text: string, parameters: readonly Parameter[], { isPrepared }: RunOptions): Promise<readonly Row[]> {
    return await this.#client.unsafe(text, [...parameters], { prepare: isPrepared }).values() as readonly Row[];
  }

  leave(): void {
    // Nothing was registered on the client.
  }
}

class Pg implements Client {
  readonly #pool: PgPool;
  readonly #names: Map<string, string> = new Map();

  constructor(pool: PgPool) {
    this.#pool = pool;
    pool.on("error", ignoreIdleError);
  }

  async run(text: string, values: readonly Parameter[], options: RunOptions): Promise<readonly Row[]> {
    const { isPrepared, timeoutMs } = options;
    const query = { text, values: [...values], rowMode: "array" as const, "query_timeout": timeoutMs };
    // A text without parameters may hold several statements, which cannot be prepared and have several results.
    const isNamed = isPrepared && values.length > 0;
    const { rows } = await this.#pool.query(isNamed ? { ...query, name: this.#nameOf(text) } : query);
    return (rows ?? []) as readonly Row[];
  }

  leave(): void {
    this.#pool.off("error", ignoreIdleError);
  }

  /**
   * The name of a prepared statement. It depends only on the text: behind a proxy, another process may have prepared a
   * statement with this name, which must then be the same statement.
   */
  #nameOf(text: string): string {
    let name = this.#names.get(text);
    if (name === undefined) this.#names.set(text, name = `cinema_${digest(text)}`);
    return name;
  }
}

/** Without a listener, an error on an idle connection would end the process. The pool replaces the connection. */
function ignoreIdleError(): void {}

/** 64 bits of a text, by FNV-1a. */
function digest(text: string): string {
  let hash = 0xcbf29ce484222325n;
  for (let at = 0; at < text.length; at++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(text.charCodeAt(at))) * 0x100000001b3n);
  }
  return hash.toString(36);
}
