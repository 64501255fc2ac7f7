/**
 * The store that keeps durable actors in a file.
 * @module
 */

import { unixMs } from "../../base/clock.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { StoreError } from "../../keyed/errors.ts";
import { compactActors, type Compaction, compactionResultOf, type CompactOptions } from "../compaction.ts";
import { type Backend, PROGRESS_OPTIONS, type ProgressOptions, type Store } from "../store.ts";
import { refuseMisplaced, refuseUnknown } from "../../base/options/check_options.ts";
import { SqliteEngine } from "./engine.ts";
import { RawDatabaseFile } from "./raw_file.ts";
import { openFile } from "./open.ts";
import { openPaths, withReloadAdvice } from "./open_paths.ts";
import { pathOf } from "./path.ts";
import { eraseFile, shrinkFile } from "./reclaim.ts";
import type { LockedFile } from "./requests.ts";
import { storeError } from "./store_error.ts";
import { SqliteThread } from "./thread.ts";
import { exportStream, importStream, type Transfer, writeBackup } from "./transfer.ts";

/** An internal option of `open`: a file that would have to be initialized or migrated is refused. */
export const KEEPS_FORMAT: unique symbol = Symbol("keeps format");

/** Options for {@linkcode SqliteStore.open}. */
export interface SqliteStoreOptions {
  /**
   * What an acknowledged write survives: a sudden loss of the machine (`"power-cut"`), or only a crash of the process
   * (`"crash"`). With `"crash"`, commits are several times faster on a slow disk.
   *
   * @default {"power-cut"}
   */
  readonly durability?: "power-cut" | "crash";
}

/**
 * A store in a SQLite file, which only one process can open at a time. Most programs pass a path to
 * {@linkcode Entities.open}, and find the store in {@linkcode Entities.store}.
 *
 * On Deno, it needs `--allow-read` and `--allow-write` for the file's folder, where it also creates `<file>-lock`,
 * `<file>-wal` and `<file>-shm`.
 *
 * Copy it with {@linkcode SqliteStore.backup} while it is open: a copy of the file alone lacks the latest changes, and
 * reading it as a plain file in the same process releases SQLite's locks.
 *
 * After such a read, a second store is still refused on Deno, and on Node.js and Bun in the same Linux network
 * namespace. Elsewhere it takes over, and the first one stops. If other connections of the process outlast the store,
 * one handle of the file may stay open, because closing it would release their locks.
 *
 * @example
 * ```ts
 * import { ActorSystem } from "@cinema/cinema";
 * import { Entities, SqliteStore } from "@cinema/cinema/durable";
 *
 * await using store = await SqliteStore.open("data/app.db");
 * await using system = new ActorSystem();
 * await using entities = await Entities.open(system, { store });
 * ```
 */
export class SqliteStore implements Store {
  readonly #path: string;
  readonly #thread: SqliteThread;
  readonly #engine: SqliteEngine;
  readonly #file: RawDatabaseFile;
  /** Aborted when the store is closed. */
  readonly #closeController: AbortController = new AbortController();
  /** The backups, exports and erasures in progress. */
  readonly #runningOperations: Set<Promise<unknown>> = new Set();
  #importing: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | undefined;

  /** @ignore */
  private constructor(locked: LockedFile, thread: SqliteThread, file: RawDatabaseFile) {
    this.#path = locked.path;
    this.#thread = thread;
    this.#engine = new SqliteEngine(locked, thread);
    this.#file = file;
    openPaths().add(locked.path);
  }

  /**
   * Opens a store, creating the file and its folder if necessary. A file of an earlier release is migrated.
   *
   * @param path A path or an absolute `file:` URL. Symbolic links are followed. A file with hard links opens only while
   * no other connection has it open, because each name would get its own write-ahead log.
   * @param options The durability of commits.
   * @throws {StoreError} If the file cannot be used; `reason` says why. The file is left unchanged.
   * @throws {TypeError} If `path` has something that only a shell or another library interprets, such as `~` or quotes.
   *
   * @example
   * ```ts
   * import { SqliteStore } from "@cinema/cinema/durable";
   *
   * await using store = await SqliteStore.open("data/app.db", { durability: "crash" });
   * ```
   */
  static async open(path: string | URL, options?: SqliteStoreOptions): Promise<SqliteStore> {
    refuseUnknown({ call: "SqliteStore.open()", names: ["durability"] }, options);
    const { durability = "power-cut" } = options ?? {};
    if (durability !== "power-cut" && durability !== "crash") {
      throw new TypeError(`Cannot open a store: durability must be "power-cut" or "crash", but is "${durability}"`);
    }
    const name = pathOf(path);
    const thread = SqliteThread.start();
    let file: RawDatabaseFile | undefined;
    try {
      const locked = await thread.lock(name);
      file = new RawDatabaseFile(locked.path);
      await openFile(thread, { name, locked, file, durability, keepsFormat: KEEPS_FORMAT in (options ?? {}) });
      return new SqliteStore(locked, thread, file);
    } catch (cause) {
      const error = withReloadAdvice(storeError(`Cannot open ${name}`, cause), name);
      await thread.close(error).catch(ignore("It would only hide why the file could not be opened"));
      file?.release();
      throw error;
    }
  }

  /**
   * For `Entities`.
   *
   * @ignore
   */
  get "~engine"(): unknown {
    return { name: this.#engine.name, exclusive: this.#engine } satisfies Backend;
  }

  /**
   * Writes a consistent copy of the store to a new file while the store is in use. Its folder is created if necessary.
   * The file appears only once the copy is complete.
   *
   * It runs in a thread of its own, which takes Deno about a second to start.
   *
   * @param path The path of the backup file, which must not exist.
   * @param options An abort signal, and a callback for the number of pages so far.
   * @throws {StoreError} If the target exists or cannot be written.
   *
   * @example
   * ```ts
   * import { SqliteStore } from "@cinema/cinema/durable";
   *
   * await using store = await SqliteStore.open("data/app.db");
   * await store.backup(`data/backups/${crypto.randomUUID()}.db`);
   * ```
   */
  async backup(path: string | URL, options?: ProgressOptions): Promise<void> {
    const target = pathOf(path);
    const transfer = this.#transferContext(options);
    transfer.signal.throwIfAborted();
    await this.#trackUntilDone(writeBackup(target, transfer));
  }

  /**
   * Streams a consistent snapshot of the store as JSON lines while the store is in use. The actors' data appears as
   * stored. The consumer sets the pace, and `<file>-wal` grows with every change until the export ends, so save the
   * export locally before you send it over a slow network. Sync a file that you save, or a power cut can leave it
   * incomplete.
   *
   * @example
   * ```ts
   * import { SqliteStore } from "@cinema/cinema/durable";
   *
   * await using store = await SqliteStore.open("data/app.db");
   * const gzipped = store.export().pipeThrough(new CompressionStream("gzip"));
   * await Deno.writeFile("data/app.jsonl.gz", gzipped);
   * using file = await Deno.open("data/app.jsonl.gz", { write: true });
   * await file.sync();
   * ```
   */
  export(): ReadableStream<Uint8Array<ArrayBuffer>> {
    refuseMisplaced("export()", arguments[0]);
    return exportStream(this.#transferContext(undefined), (ended) => this.#trackUntilDone(ended));
  }

  /**
   * Imports an export of a SQLite or PostgreSQL store while this one is in use. The import is atomic, and never
   * overwrites an actor that has data in the store. Commits wait during its final transaction. The stream may be
   * compressed with gzip, and may have UTF-16, CRLF and empty lines. Projections continue where they were, but one that
   * was behind may get some events again. If this store has events, a projection that is new to it starts over, and no
   * event is removed until it has processed that event or is retired.
   *
   * @param lines The JSON lines from `export()`.
   * @param options An abort signal, and a callback for the number of lines so far.
   * @throws {StoreError} With the reason `"invalid"` or `"exists"`, and the number of the line.
   *
   * @example
   * ```ts
   * import { SqliteStore } from "@cinema/cinema/durable";
   *
   * await using old = await SqliteStore.open("data/old.db");
   * await using store = await SqliteStore.open(`data/${crypto.randomUUID()}.db`);
   * await store.import(old.export());
   * ```
   */
  import(lines: ReadableStream<Uint8Array>, options: ProgressOptions = {}): Promise<void> {
    // Imports share a staging table, so they run one at a time.
    const commit = () => this.#engine.endImport();
    const imported = this.#importing.then(() => importStream(lines, this.#transferContext(options), commit));
    this.#importing = imported.catch(ignore("Its caller gets the error"));
    return imported;
  }

  /**
   * Erases from the file what was deleted or replaced before the call, and shrinks the file, while the store is in use.
   * On request, it also deletes the events that a snapshot covers and that every projection has processed. Aborting
   * keeps the work done so far.
   *
   * `isErased` is false if a backup, an export or another program, such as Litestream, was still reading the deleted
   * data: compact again when it has ended.
   *
   * @param options Which existing actors also lose their old events: none by default.
   * @returns The projections that held events back, and whether the deleted data is erased.
   * @throws {TypeError | RangeError} If an option is invalid.
   *
   * @example
   * ```ts
   * import { SqliteStore } from "@cinema/cinema/durable";
   *
   * await using store = await SqliteStore.open("data/app.db");
   * const { heldBackBy, isErased } = await store.compact();
   * if (heldBackBy.length > 0 || !isErased) console.log("Compact again later");
   * ```
   */
  async compact(options?: CompactOptions): Promise<Compaction & { readonly isErased: boolean }> {
    const ended = this.#withCloseSignal(options?.signal);
    await compactActors(this.#engine, options ?? {}, ended);
    // Under a virtual clock, expire nothing: by the real time, every idempotency record would look expired.
    await this.#engine.tidy(this.#engine.isInRealTime ? unixMs() : Number.MIN_SAFE_INTEGER);
    let isErased: boolean;
    try {
      await shrinkFile(this.#thread, ended);
      isErased = await this.#trackUntilDone(eraseFile(this.#thread, this.#file, ended));
    } catch (error) {
      ended.throwIfAborted();
      throw storeError(`Cannot compact ${this.#path}`, error);
    }
    return { ...await compactionResultOf(this.#engine), isErased };
  }

  /**
   * Finishes pending writes and closes the file. Running exports and backups fail. Calling it again returns the same
   * promise.
   *
   * @example
   * ```ts
   * import { SqliteStore } from "@cinema/cinema/durable";
   *
   * const store = await SqliteStore.open("data/app.db");
   * await store.close();
   * ```
   */
  close(): Promise<void> {
    return this.#closing ??= this.#close();
  }

  /** Calls {@linkcode SqliteStore.close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(): Promise<void> {
    const error = new StoreError("closed", `Cannot use ${this.#path}: the store is closed`);
    this.#closeController.abort(error);
    await Promise.allSettled(this.#runningOperations);
    try {
      await this.#thread.close(error);
    } catch (cause) {
      throw storeError(`Cannot close ${this.#path}`, cause);
    } finally {
      this.#file.release();
      openPaths().delete(this.#path);
    }
  }

  #transferContext(options: ProgressOptions | undefined): Transfer {
    refuseUnknown(PROGRESS_OPTIONS, options);
    const { signal, onProgress } = options ?? {};
    return { thread: this.#thread, path: this.#path, signal: this.#withCloseSignal(signal), onProgress };
  }

  #withCloseSignal(signal: AbortSignal | undefined): AbortSignal {
    return signal === undefined
      ? this.#closeController.signal
      : AbortSignal.any([this.#closeController.signal, signal]);
  }

  /** Makes `close` wait for an operation, which closing aborts. */
  async #trackUntilDone<T>(running: Promise<T>): Promise<T> {
    this.#runningOperations.add(running);
    try {
      return await running;
    } finally {
      this.#runningOperations.delete(running);
    }
  }
}
