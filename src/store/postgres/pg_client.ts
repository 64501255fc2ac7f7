/**
 * The adapter for a `Pool` of `npm:pg`.
 * @module
 */

import {
  type AnyPostgresClient,
  CAPABILITIES,
  DEFAULT_POOL_SIZE,
  isStandbyWaitCancelled,
  NOT_DURABLE_REASONS,
  type Parameter,
  type PgPool,
  type PostgresRow,
  type ReservedConnection,
} from "./client.ts";

/** The members of a real `pg` pool. They are optional, because an application's wrapper may implement only `PgPool`. */
interface Pool extends PgPool {
  readonly options?: { readonly max?: number; readonly "query_timeout"?: number; readonly connectionString?: string };
  readonly connect?: (callback?: (error: unknown, client?: PoolClient) => void) => Promise<PoolClient>;
  /** A private field of the pool, and the only way to reach a client that is still connecting. */
  readonly _clients?: readonly PoolClient[];
}

interface Emitter {
  on(event: string, listener: (value: never) => void): unknown;
  off(event: string, listener: (value: never) => void): unknown;
}

interface PoolClient extends Emitter, Pick<PgPool, "query"> {
  release(destroys?: boolean): void;
  /** Missing in older versions of `pg`. */
  getTransactionStatus?(): string | null;
  readonly connection?: Emitter & { readonly stream?: { destroy?(): void } };
  readonly _connecting?: boolean;
}

/** The transaction status of a connection without a transaction. */
const IDLE_STATUS = "I";

/** Leaves every value as the server has sent it, whatever parsers the program has set. */
const TEXT_TYPE_PARSERS = { getTypeParser: () => (text: string): string => text };

/** The longest timeout that a timer can have. */
const TIMER_DELAY_MAX_MS = 2 ** 31 - 1;

/** Takes connections from a pool of `npm:pg`. */
export class PgClient implements AnyPostgresClient {
  readonly size: number;
  readonly cancelsAfterMs: number = Infinity;
  readonly isKnown: boolean;
  readonly lacks: Set<string> = new Set();
  readonly #pool: Pool;
  /** Whether the program has set a `query_timeout`, as an option or in the URL. */
  readonly #hasQueryTimeout: boolean;
  readonly #statementNames: Map<string, string> = new Map();
  /** When each client was first seen connecting. */
  readonly #connectingSince: WeakMap<PoolClient, number> = new WeakMap();
  /** Without a listener, an error on a connection would end the process. The pool replaces the connection. */
  readonly #onError = (): void => {};

  constructor(pool: PgPool) {
    this.#pool = pool;
    const { options = {}, _clients, connect } = this.#pool;
    this.size = options.max ?? DEFAULT_POOL_SIZE;
    this.#hasQueryTimeout = Boolean(options.query_timeout) || /[?&]query_timeout=/.test(options.connectionString ?? "");
    this.isKnown = _clients !== undefined;
    if (!this.isKnown) this.lacks.add(`pool._clients, to ${CAPABILITIES.endConnect}`);
    if (connect === undefined) {
      this.lacks.add(
        `pool.connect(), to ${CAPABILITIES.close}, to ${CAPABILITIES.seeCancel}, and to ${CAPABILITIES.seeTransaction}`,
      );
    }
    pool.on("error", this.#onError);
  }

  async connect(isSession: boolean): Promise<ReservedConnection> {
    const pool = this.#pool;
    if (pool.connect === undefined) {
      if (isSession) throw new TypeError("the pool has no connect(): pass the Pool itself, not a wrapper");
      return { run: (...statement) => this.#query(pool, ...statement), release() {}, destroy() {} };
    }
    for (;;) {
      const client = await this.#checkOut();
      this.#detectMissingInternals(client);
      if ((client.getTransactionStatus?.() ?? IDLE_STATUS) === IDLE_STATUS) {
        return this.#connectionOf(client, isSession);
      }
      // Destroy the connection: the application released it in an open transaction, which nothing else would end.
      client.release(true);
    }
  }

  endHungConnects(now: number, ms: number): void {
    for (const client of this.#pool._clients ?? []) {
      if (!client._connecting) continue;
      const since = this.#connectingSince.get(client);
      if (since === undefined) this.#connectingSince.set(client, now);
      else if (now - since >= ms) client.connection?.stream?.destroy?.();
    }
  }

  leave(): void {
    this.#pool.off("error", this.#onError);
  }

  /** Checks out a client, and adds its error listener synchronously: it can fail before any microtask runs. */
  #checkOut(): Promise<PoolClient> {
    const addErrorListener = (client: PoolClient): PoolClient => {
      client.on("error", this.#onError);
      return client;
    };
    if (!this.isKnown) return this.#pool.connect!().then(addErrorListener);
    return new Promise((resolve, reject) => {
      this.#pool.connect!((error, client) => error ? reject(error) : resolve(addErrorListener(client!)));
    });
  }

  /** Records which of the required `pg` internals a connected client lacks, for a warning. */
  #detectMissingInternals({ connection, getTransactionStatus, _connecting }: PoolClient): void {
    if (connection === undefined && getTransactionStatus === undefined) {
      this.lacks.add(`client.connection, to ${CAPABILITIES.seeTransaction}`);
    }
    if (connection?.stream?.destroy === undefined) {
      this.lacks.add(`client.connection.stream, to ${CAPABILITIES.endConnect}`);
    }
    if (_connecting === undefined) this.lacks.add(`client._connecting, to ${CAPABILITIES.endConnect}`);
  }

  #connectionOf(client: PoolClient, isSession: boolean): ReservedConnection {
    let notDurableReason: string | undefined;
    const onNotice = (notice: unknown): void => {
      if (isStandbyWaitCancelled(notice)) notDurableReason = NOT_DURABLE_REASONS.standby;
    };
    const onReady = ({ status }: { readonly status: string }): void => {
      if (status !== IDLE_STATUS && !isSession) notDurableReason = NOT_DURABLE_REASONS.transaction;
    };
    client.on("notice", onNotice);
    client.connection?.on("readyForQuery", onReady);
    return {
      run: async (...statement) => {
        const rows = await this.#query(client, ...statement);
        if (notDurableReason !== undefined) throw new Error(notDurableReason);
        return rows;
      },
      release: () => {
        client.off("error", this.#onError);
        client.off("notice", onNotice);
        client.connection?.off("readyForQuery", onReady);
        client.release();
      },
      destroy: () => client.release(true),
    };
  }

  async #query(
    on: Pick<PgPool, "query">,
    text: string,
    values: readonly Parameter[],
    isPrepared: boolean,
  ): Promise<readonly PostgresRow[]> {
    const query = {
      text,
      values: [...values],
      rowMode: "array" as const,
      types: TEXT_TYPE_PARSERS,
      // A text without parameters may hold several statements, which cannot be prepared and have several results.
      ...isPrepared && values.length > 0 ? { name: this.#nameOf(text) } : {},
      // Override the application's query timeout: the store has its own, and an import needs more time.
      ...this.#hasQueryTimeout ? { "query_timeout": TIMER_DELAY_MAX_MS } : {},
    };
    return ((await on.query(query)).rows ?? []) as readonly PostgresRow[];
  }

  /**
   * The name of a prepared statement. It depends only on the text: behind a pooler, another process may have prepared a
   * statement with this name, which must then be the same statement.
   */
  #nameOf(text: string): string {
    let name = this.#statementNames.get(text);
    if (name === undefined) this.#statementNames.set(text, name = `cinema_${digest(text)}`);
    return name;
  }
}

/** The 64-bit FNV-1a hash of a text, in base 36. */
function digest(text: string): string {
  let hash = 0xcbf29ce484222325n;
  for (let at = 0; at < text.length; at++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(text.charCodeAt(at))) * 0x100000001b3n);
  }
  return hash.toString(36);
}
