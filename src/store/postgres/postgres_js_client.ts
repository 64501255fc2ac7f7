/**
 * The adapter for a postgres.js client (`npm:postgres`).
 * @module
 */

import {
  type AnyPostgresClient,
  CAPABILITIES,
  DEFAULT_POOL_SIZE,
  isStandbyWaitCancelled,
  NOT_DURABLE_REASONS,
  type Parameter,
  type PostgresJsClient,
  type PostgresRow,
  type ReservedConnection,
} from "./client.ts";

/** The members of a postgres.js 4 client. An application's wrapper may implement only `PostgresJsClient`. */
interface Sql {
  unsafe(text: string, parameters: unknown[], options: { prepare: boolean }): Query;
  readonly options?: LoginOptions & {
    readonly host?: readonly unknown[];
    readonly port?: readonly unknown[];
    readonly max?: number;
    readonly "query_timeout"?: number;
  };
  readonly stats?: object;
  readonly PostgresError?: unknown;
  readonly typed?: (value: Parameter, type: number) => unknown;
  readonly reserve?: () => Promise<Sql & { release(): void }>;
}

interface LoginOptions {
  readonly database?: unknown;
  readonly user?: unknown;
  readonly path?: unknown;
}

/** An attempt to connect that has ended. It has either a `path`, or a `host` and a `port`. */
interface ConnectAttempt extends LoginOptions {
  readonly host: unknown;
  readonly port: unknown;
  readonly error?: Error & { readonly code?: unknown };
}

interface Query {
  values(): PromiseLike<readonly unknown[]>;
  transform?(isOn: false): unknown;
  parsers?(parserOf: () => null): unknown;
  /** Whether the server is executing this query, and not an earlier one on the same connection. */
  readonly active?: boolean;
  /** A private field of postgres.js. The public way to close a connection would first cancel its statement. */
  readonly connection?: { readonly status?: string; destroy?(): void } | null;
}

/** The part of `node:diagnostics_channel` that is used. */
type Channels = Record<"subscribe" | "unsubscribe", (name: string, listener: (message: never) => void) => unknown>;

/** The channel on which the client publishes the server's notices. */
const NOTICE_CHANNEL = "postgres:notice";

/** The channel on which all clients publish how each attempt to connect has ended. */
const CONNECT_CHANNEL = "tracing:postgres:connect:asyncEnd";

/** The server's code for "too many clients". The client reports it only after its `connect_timeout`. */
const TOO_MANY_CLIENTS = "53300";

/**
 * The OID of PostgreSQL's `unknown` type, which makes the server infer the type. An untyped parameter would go through
 * the application's serializers, and cost an extra round trip in an unprepared statement.
 */
const UNKNOWN_TYPE = 705;

/** Takes connections from a client of `npm:postgres`. */
export class PostgresJs implements AnyPostgresClient {
  readonly size: number;
  readonly cancelsAfterMs: number;
  readonly isKnown: boolean;
  readonly lacks: Set<string> = new Set();
  refusal: Error | undefined;
  readonly #sql: Sql;
  readonly #channels: Channels | undefined = builtinChannels();
  #cancelledStandbyWaits = 0;
  readonly #onNotice = ({ notice }: { readonly notice: unknown }): void => {
    if (isStandbyWaitCancelled(notice)) this.#cancelledStandbyWaits++;
  };
  readonly #onAttempt = ({ host, port, path, database, user, error }: ConnectAttempt): void => {
    const clientOptions = this.#sql.options;
    const isOwnServer = path
      ? path === clientOptions?.path
      : clientOptions?.host?.includes?.(host) && clientOptions.port?.includes?.(port);
    if (!isOwnServer || database !== clientOptions?.database || user !== clientOptions?.user) return;
    this.refusal = error?.code === TOO_MANY_CLIENTS ? error : undefined;
  };

  constructor(client: PostgresJsClient) {
    const sql = this.#sql = client as Sql;
    this.size = sql.options?.max ?? DEFAULT_POOL_SIZE;
    this.cancelsAfterMs = 1_000 * (sql.options?.query_timeout || Infinity);
    this.isKnown = sql.PostgresError !== undefined && sql.typed !== undefined;
    this.#channels?.subscribe(NOTICE_CHANNEL, this.#onNotice);
    this.#channels?.subscribe(CONNECT_CHANNEL, this.#onAttempt);
    if (this.#channels === undefined) this.lacks.add(`node:diagnostics_channel, to ${CAPABILITIES.seeCancel}`);
  }

  async connect(isSession: boolean): Promise<ReservedConnection> {
    const sql = this.#sql;
    // Reserve a connection, so that statements do not queue behind the application's. In a pool of one connection,
    // reserve it only for a session: the application may have a transaction open on it, and ending the reservation
    // would roll that back.
    const isReserved = isSession || (this.size > 1 && sql.stats !== undefined);
    if (isReserved && sql.reserve === undefined) {
      throw new TypeError("the client has no reserve(): pass what postgres() returns, not a wrapper");
    }
    const reserved = isReserved ? await sql.reserve!() : undefined;
    let query: Query | undefined;
    const isInTransaction = (): boolean => (query?.connection?.status ?? "I") !== "I";
    let isRunning = false;
    return {
      run: async (text, parameters, prepare) => {
        const cancelledWaits = this.#cancelledStandbyWaits;
        const values = parameters.map((value) => this.isKnown ? sql.typed!(value, UNKNOWN_TYPE) : value);
        query = (reserved ?? sql).unsafe(text, values, { prepare });
        query.transform?.(false);
        query.parsers?.(noParser);
        isRunning = true;
        try {
          const rows = await query.values();
          this.#detectMissingInternals(query);
          if (this.#cancelledStandbyWaits !== cancelledWaits) throw new Error(NOT_DURABLE_REASONS.standby);
          if (!isSession && isInTransaction()) throw new Error(NOT_DURABLE_REASONS.transaction);
          return rows as readonly PostgresRow[];
        } finally {
          isRunning = false;
        }
      },
      release: () => reserved?.release(),
      destroy: () => {
        const isInUse = !isReserved && (isInTransaction() || (isRunning && !query?.active));
        if (!isInUse) query?.connection?.destroy?.();
        reserved?.release();
      },
    };
  }

  endHungConnects(): void {
    // Nothing to do: postgres.js aborts hung connects after `connect_timeout`, and opens others meanwhile.
  }

  leave(): void {
    this.#channels?.unsubscribe(NOTICE_CHANNEL, this.#onNotice);
    this.#channels?.unsubscribe(CONNECT_CHANNEL, this.#onAttempt);
  }

  /** Records which of the required postgres.js internals a completed query lacks, for a warning. */
  #detectMissingInternals({ connection, active }: Query): void {
    if (connection?.status === undefined) this.lacks.add(`query.connection.status, to ${CAPABILITIES.seeTransaction}`);
    if (connection?.destroy === undefined) this.lacks.add(`query.connection.destroy(), to ${CAPABILITIES.close}`);
    if (active === undefined) this.lacks.add(`query.active, to ${CAPABILITIES.close}`);
  }
}

/** Whether a client is of version 3 or earlier. Version 4 has added `stats`, and the channel for notices. */
export function isBeforeVersion4(client: PostgresJsClient): boolean {
  const { PostgresError, options, stats } = client as Sql;
  return PostgresError !== undefined && stats === undefined && options !== undefined && !("query_timeout" in options);
}

function noParser(): null {
  return null;
}

function builtinChannels(): Channels | undefined {
  const { process } = globalThis as { process?: { getBuiltinModule?(name: string): unknown } };
  return process?.getBuiltinModule?.("node:diagnostics_channel") as Channels | undefined;
}
