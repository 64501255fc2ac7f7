/**
 * The store that keeps durable actors in PostgreSQL.
 * @module
 */

import { StoreError } from "../../common/errors.ts";
import { type Compaction, compactionOf, type CompactOptions } from "../compaction.ts";
import type { Backend, ProgressOptions, Store } from "../store.ts";
import type { PgPool, PostgresJsClient } from "./client.ts";
import type { PostgresEngine } from "./engine.ts";
import { exportStream } from "./export.ts";
import { compact } from "./housekeeping.ts";
import { importLines } from "./import.ts";
import { openForActors } from "./open.ts";
import { type PostgresScriptOptions, type PostgresTablesOptions, scriptFor } from "./script.ts";

/** Options of {@linkcode PostgresStore.open}. */
export interface PostgresStoreOptions extends PostgresTablesOptions {
  /**
   * Ms to wait for an answer from the server, or for a restarting server to come back.
   *
   * @default {10_000}
   */
  readonly timeout?: number;
}

/**
 * Keeps durable actors in PostgreSQL, for one process or for all nodes of a cluster.
 *
 * The client comes from the program: `postgres()` of `npm:postgres`, or a `Pool` of `npm:pg`. It is not closed with the
 * store. The tables are created when the store is first opened. If the database user may not create them, run the SQL
 * from {@linkcode PostgresStore.script} instead.
 *
 * {@linkcode PostgresStore.open} shows a complete program.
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
  readonly #closed: AbortController = new AbortController();

  private constructor(engine: PostgresEngine) {
    this.#engine = engine;
  }

  /**
   * Opens a store, and creates or upgrades its tables if necessary. It also adapts a store whose schema was renamed or
   * that was copied by logical replication. What is wrong, but leaves it readable, goes to `console.warn`.
   *
   * @throws {StoreError} When it cannot be used; its `reason` says why.
   * @throws {TypeError} For a client that the store would misunderstand.
   *
   * @example
   * ```ts ignore
   * import postgres from "npm:postgres";
   * import { ActorSystem, type Message } from "@cinema/cinema";
   * import { DurableActor, Entities, entity, PostgresStore } from "@cinema/cinema/durable";
   *
   * interface Add extends Message<number> {
   *   type: "add";
   *   n: number;
   * }
   * const Counters = entity<Add>("counter");
   * class Counter extends DurableActor<Add, { total: number }> {
   *   add({ n }: Add): number {
   *     return this.state.total += n;
   *   }
   * }
   *
   * const sql = postgres("postgres://shop:secret@localhost/shop");
   * {
   *   await using system = new ActorSystem();
   *   await using store = await PostgresStore.open(sql);
   *   await using entities = await Entities.open(system, { store });
   *   entities.host(Counters, () => new Counter({ total: 0 }));
   *   console.log(await entities.at(Counters, "visits").send({ type: "add", n: 1 })); // one more with each run
   * }
   * await sql.end();
   * ```
   */
  static async open(client: PostgresJsClient | PgPool, options: PostgresStoreOptions = {}): Promise<PostgresStore> {
    return new PostgresStore(await openForActors(client, options));
  }

  /**
   * Returns the SQL that creates the tables, or with `from` upgrades them. Run it once, in one transaction, as a user
   * who may create a schema or owns the tables. The user who opens the store needs `usage` on the schema, `select`,
   * `insert`, `update` and `delete` on its tables, and `execute` on its functions. An upgrade keeps those grants.
   */
  static script(options: PostgresScriptOptions = {}): string {
    return scriptFor(options);
  }

  /** For `Entities`. */
  get "~engine"(): unknown {
    // An entry of an index has at most 2,704 bytes, and a few fields besides the key.
    return { name: this.#engine.name, shared: () => this.#engine, keyBytesMax: 2_600 } satisfies Backend;
  }

  /**
   * Streams a consistent snapshot of the store as JSON lines while the store is in use. Both this store and a
   * `SqliteStore` can import it. The consumer sets the pace. Until the stream ends or is cancelled it keeps a
   * connection and a transaction, which holds back the server's vacuum, so save it locally before you send it over a
   * slow network.
   *
   * @example
   * ```ts ignore
   * import postgres from "npm:postgres@^4.3.0";
   * import { PostgresStore } from "@cinema/cinema/durable";
   *
   * await using sql = postgres("postgres://shop:secret@localhost/shop");
   * await using store = await PostgresStore.open(sql);
   * const file = await Deno.open("shop.jsonl", { write: true, createNew: true });
   * await store.export().pipeTo(file.writable);
   * ```
   */
  export(): ReadableStream<Uint8Array<ArrayBuffer>> {
    return exportStream(() => this.#engine.session("export the store"), this.#closed.signal);
  }

  /**
   * Imports the export of either store, all or nothing. Actors that already have data in the store are never
   * overwritten, and projections start again from the first event. Call it before any `Entities` use the store.
   *
   * @throws {StoreError} With the reason `"invalid"` or `"exists"`, and the number of the line; or `"locked"`.
   *
   * @example
   * ```ts ignore
   * import postgres from "npm:postgres@^4.3.0";
   * import { PostgresStore, SqliteStore } from "@cinema/cinema/durable";
   *
   * const sql = postgres("postgres://shop:secret@localhost/shop");
   * {
   *   await using old = await SqliteStore.open("data/shop.db");
   *   await using store = await PostgresStore.open(sql);
   *   await store.import(old.export());
   * }
   * await sql.end();
   * ```
   */
  async import(lines: ReadableStream<Uint8Array>, options: ProgressOptions = {}): Promise<void> {
    await importLines(this.#engine, lines, { signal: this.#endedBy(options.signal), onProgress: options.onProgress });
  }

  /**
   * Deletes events that a snapshot covers and that every projection has processed, while the store is in use. States
   * are preserved, but their history is lost. Aborting keeps the work done so far. One process can do it for a whole
   * cluster, without `Entities`. The server's vacuum then makes the space available again. The options limit which
   * actors lose their history; with `{ onlyDeleted: true }` no living one does.
   */
  async compact(options: CompactOptions = {}): Promise<Compaction> {
    await compact(this.#engine, options, this.#endedBy(options.signal));
    return await compactionOf(this.#engine);
  }

  /** Closes the store once all pending writes have finished. The client stays open. Calling it again does nothing. */
  close(): Promise<void> {
    this.#closed.abort(new StoreError("closed", `Cannot use ${this.#engine.name}: the store is closed`));
    return this.#engine.close();
  }

  /** Closes. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Aborts with `signal`, or when the store is closed. */
  #endedBy(signal: AbortSignal | undefined): AbortSignal {
    return signal === undefined ? this.#closed.signal : AbortSignal.any([this.#closed.signal, signal]);
  }
}
