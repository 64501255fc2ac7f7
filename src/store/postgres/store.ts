/**
 * The store that keeps durable actors in PostgreSQL.
 * @module
 */

import { StoreError } from "../../keyed/errors.ts";
import { type Compaction, compactionResultOf, type CompactOptions } from "../compaction.ts";
import { type Backend, PROGRESS_OPTIONS, type ProgressOptions, type Store } from "../store.ts";
import { refuseUnknown } from "../../base/options/check_options.ts";
import type { PgPool, PostgresJsClient } from "./client.ts";
import type { PostgresEngine } from "./engine.ts";
import { exportStream } from "./export.ts";
import { compact, waitForOlderTransactions } from "./housekeeping.ts";
import { importLines } from "./import.ts";
import { openAndMigrate } from "./open.ts";
import { type PostgresScriptOptions, type PostgresTablesOptions, scriptFor } from "./schema/script.ts";
import { canStoreTimer } from "./timer_probe.ts";

/** Options for {@linkcode PostgresStore.open}. */
export interface PostgresStoreOptions extends PostgresTablesOptions {
  /**
   * How long to wait for a response from the server, or for a restarting server, in milliseconds.
   *
   * A connection that is silent for a quarter of this time is closed; large writes and retried reads get longer. Its
   * statement is not cancelled, and counts towards the store's half of the pool until it ends. Callers' errors then say
   * what it waits for, from `pg_stat_activity`. A read that exceeds `statement_timeout` and a refused connection are
   * retried for this long.
   *
   * @default {10_000}
   */
  readonly timeout?: number;
}

/**
 * A store in PostgreSQL, for one process or for all nodes of a cluster. Most programs pass a `postgres://` URL to
 * {@linkcode Entities.open} instead; use {@linkcode PostgresStore.open} to supply your own client.
 *
 * The tables are created when the store is first opened. If the database user may not create them, run the SQL from
 * {@linkcode PostgresStore.script} instead.
 *
 * Commits and loads of all kinds and shards are batched, so distance to the server adds latency but does not limit
 * throughput. A change takes one to three round trips, and loading its actor one or two more. A key and the name of its
 * kind may have 2,600 bytes together.
 *
 * @example The SQL that creates the tables
 * ```ts
 * import { PostgresStore } from "@cinema/cinema/durable";
 *
 * console.log(PostgresStore.script({ schema: "shop" }));
 * ```
 */
export class PostgresStore implements Store {
  readonly #engine: PostgresEngine;
  /** Aborted when the store is closed. */
  readonly #closeController: AbortController = new AbortController();

  /** @ignore */
  private constructor(engine: PostgresEngine) {
    this.#engine = engine;
  }

  /**
   * Opens a store, and creates or upgrades its tables if necessary. It also adapts a store whose schema was renamed or
   * that was copied by logical replication.
   *
   * - It upgrades only a store that no process uses. It waits for the lease of a killed process to expire, and for up
   *   to `timeout` for a running process to stop.
   * - It refuses a store that lacks a table, a primary key or a function, or that a subscription is still copying.
   * - It warns on the console of a missing index, a disabled trigger, an active subscription, and functions of the
   *   inbox that every role may call. It also warns of tables that contradict each other; `Entities.open` refuses such
   *   a store, but you can export it.
   * - It skips the checks of tables that another transaction has locked.
   *
   * You can use the client for your own queries, with any transforms and type parsers. The store never joins a
   * transaction of yours: it closes a connection of `npm:pg` that you have released with an open transaction. It relies
   * on a few private fields of the client, and warns if one is missing. Remove Prisma's parameters, such as `pgbouncer`
   * and `schema`, from the client's URL, and set no `query_timeout` for an import or an upgrade.
   *
   * @param client An `npm:postgres` client or an `npm:pg` `Pool`. It is not closed with the store.
   * @param options The schema, the number of shards, and the timeout.
   * @throws {StoreError} If the store cannot be used; `reason` says why.
   * @throws {TypeError} If the client is not supported, or the schema's name is invalid.
   * @throws {RangeError} If `shards` or `timeout` is out of range.
   *
   * @example
   * ```ts ignore
   * import process from "node:process";
   * import postgres from "npm:postgres@^4.4.0";
   * import { ActorSystem } from "@cinema/cinema";
   * import { Entities, PostgresStore } from "@cinema/cinema/durable";
   *
   * // On Deno, use DENO_CERT and sslmode=verify-full instead of sslrootcert.
   * await using sql = postgres(process.env["DATABASE_URL"]!);
   * await using store = await PostgresStore.open(sql);
   * await using system = new ActorSystem();
   * await using entities = await Entities.open(system, { store });
   * ```
   */
  static async open(client: PostgresJsClient | PgPool, options: PostgresStoreOptions = {}): Promise<PostgresStore> {
    refuseUnknown({ call: "PostgresStore.open()", names: ["schema", "shards", "timeout"] }, options);
    return new PostgresStore(await openAndMigrate(client, options));
  }

  /**
   * Returns the SQL that creates the tables, or with `from` upgrades them. Run it once, in one transaction, as a user
   * who may create a schema or owns the tables. The user who opens the store needs `usage` on the schema, `select`,
   * `insert`, `update` and `delete` on its tables, and `execute` on its functions. An upgrade keeps those grants,
   * and fails while a process has a lease.
   *
   * @param options The schema, the number of shards, and the format to upgrade from.
   * @throws {TypeError | RangeError} If an option is invalid.
   *
   * @example
   * ```ts
   * import { PostgresStore } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * const upgrade = PostgresStore.script({ schema: "shop", from: 3 });
   * assertEquals(upgrade.includes("inbox"), true);
   * ```
   */
  static script(options: PostgresScriptOptions = {}): string {
    // A program may share its options with `open`.
    refuseUnknown({ call: "script()", names: ["schema", "shards", "from"], unlisted: ["timeout"] }, options);
    return scriptFor(options);
  }

  /**
   * For `Entities`.
   *
   * @ignore
   */
  get "~engine"(): unknown {
    return {
      name: this.#engine.name,
      shared: () => this.#engine,
      // A PostgreSQL index entry is limited to 2,704 bytes, and holds a few fields besides the key.
      keyBytesMax: 2_600,
      canStoreTimer: (entityId, name) => canStoreTimer(this.#engine, entityId, name),
    } satisfies Backend;
  }

  /**
   * Streams a consistent snapshot of the store as JSON lines while the store is in use. Both this store and a
   * `SqliteStore` can import it. The consumer sets the pace. Until the stream ends or is cancelled it keeps a
   * connection and a transaction, which holds back the server's vacuum, so save it locally before you send it over a
   * slow network. Sync a file that you save, or a power cut can leave it incomplete.
   *
   * @example
   * ```ts ignore
   * import process from "node:process";
   * import postgres from "npm:postgres@^4.4.0";
   * import { PostgresStore } from "@cinema/cinema/durable";
   *
   * // On Deno, use DENO_CERT and sslmode=verify-full instead of sslrootcert.
   * await using sql = postgres(process.env["DATABASE_URL"]!);
   * await using store = await PostgresStore.open(sql);
   * await Deno.writeFile("shop.jsonl", store.export(), { createNew: true });
   * using file = await Deno.open("shop.jsonl", { write: true });
   * await file.sync();
   * ```
   */
  export(): ReadableStream<Uint8Array<ArrayBuffer>> {
    return exportStream(() => this.#engine.session("export the store"), this.#closeController.signal);
  }

  /**
   * Atomically imports an export of a PostgreSQL or SQLite store. Actors that already have data in the store are never
   * overwritten, and projections start again from the first event. Call it before any `Entities` use the store.
   *
   * If the server crashes or fails over meanwhile, it fails with the reason `"unreachable"`. Run it again: the reason
   * `"exists"` then means that the first import was stored.
   *
   * @param lines The JSON lines from `export()`.
   * @param options An abort signal, and a callback for the number of lines so far.
   * @throws {StoreError} With the reason `"invalid"` or `"exists"`, and the number of the line; or `"locked"`.
   *
   * @example
   * ```ts ignore
   * import process from "node:process";
   * import postgres from "npm:postgres@^4.4.0";
   * import { PostgresStore, SqliteStore } from "@cinema/cinema/durable";
   *
   * // On Deno, use DENO_CERT and sslmode=verify-full instead of sslrootcert.
   * const sql = postgres(process.env["DATABASE_URL"]!);
   * {
   *   await using old = await SqliteStore.open("data/shop.db");
   *   await using store = await PostgresStore.open(sql);
   *   await store.import(old.export());
   * }
   * await sql.end();
   * ```
   */
  async import(lines: ReadableStream<Uint8Array>, options: ProgressOptions = {}): Promise<void> {
    refuseUnknown(PROGRESS_OPTIONS, options);
    await importLines(this.#engine, lines, {
      signal: this.#withCloseSignal(options.signal),
      onProgress: options.onProgress,
    });
  }

  /**
   * Purges deleted data while the store is in use. On request, it also deletes the events that a snapshot covers and
   * that every projection has processed. Aborting keeps the work done so far. One process can do it for a whole
   * cluster, without `Entities`. The server's vacuum then makes the space available again.
   *
   * `isErased` is false if a transaction in this database, such as that of an export or `pg_dump`, may still see what
   * was deleted: compact again when it has ended. If it is true, only the bytes remain, until the server reuses them.
   *
   * @param options Which existing actors also lose their old events: none by default.
   * @returns The projections that held events back, and whether the deleted data is erased.
   * @throws {TypeError | RangeError} If an option is invalid.
   *
   * @example
   * ```ts ignore
   * import process from "node:process";
   * import postgres from "npm:postgres@^4.4.0";
   * import { PostgresStore } from "@cinema/cinema/durable";
   *
   * // On Deno, use DENO_CERT and sslmode=verify-full instead of sslrootcert.
   * await using sql = postgres(process.env["DATABASE_URL"]!);
   * await using store = await PostgresStore.open(sql);
   * await store.compact();
   * ```
   */
  async compact(options: CompactOptions = {}): Promise<Compaction & { readonly isErased: boolean }> {
    await compact(this.#engine, options, this.#withCloseSignal(options.signal));
    // A role that may not read the server's activity can still compact.
    const isErased = await waitForOlderTransactions(this.#engine).catch(() => false);
    return { ...await compactionResultOf(this.#engine), isErased };
  }

  /**
   * Closes the store once all pending writes have finished. The client stays open. Calling it again does nothing.
   *
   * @example
   * ```ts ignore
   * import process from "node:process";
   * import postgres from "npm:postgres@^4.4.0";
   * import { PostgresStore } from "@cinema/cinema/durable";
   *
   * // On Deno, use DENO_CERT and sslmode=verify-full instead of sslrootcert.
   * await using sql = postgres(process.env["DATABASE_URL"]!);
   * const store = await PostgresStore.open(sql);
   * await store.close();
   * ```
   */
  close(): Promise<void> {
    this.#closeController.abort(new StoreError("closed", `Cannot use ${this.#engine.name}: the store is closed`));
    return this.#engine.close();
  }

  /** Calls {@linkcode PostgresStore.close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Aborts with `signal`, or when the store is closed. */
  #withCloseSignal(signal: AbortSignal | undefined): AbortSignal {
    return signal === undefined
      ? this.#closeController.signal
      : AbortSignal.any([this.#closeController.signal, signal]);
  }
}
