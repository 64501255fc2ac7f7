/**
 * The worker thread that owns a SQLite connection. Commits wait for the disk, and must not block the event loop.
 * @module
 */

import type { DatabaseSync, StatementSync } from "node:sqlite";
import { PAGE_LENGTH } from "../../limits.ts";
import { newLineReader } from "../exported_lines.ts";
import { CommitSlot, serveSlot, type SlotMemory } from "./commit_slot.ts";
import {
  type Channel,
  checkPlatform,
  type Files,
  platformFiles,
  startThread,
  tryLock,
  type WatchedFile,
} from "./platform.ts";
import { type ExportedLines, exportLines, type Import, newImport, type Prepared, type Row } from "./transfer.ts";

/** The first request to a thread. */
export interface OpenRequest {
  readonly path: string;
  /** Whether to open the file read-only, alongside the thread that holds the lock. */
  readonly isReader: boolean;
  readonly slot?: SlotMemory | undefined;
}

/** A backup. The thread handles no requests while it copies, so a non-zero `stop` is used to abort it. */
export interface CopyRequest {
  readonly path: string;
  readonly stop: Int32Array;
}

/** The source of another thread, and the port on which it receives requests. */
export interface StartRequest {
  readonly program: string;
  readonly port: MessagePort;
}

/** What a connection needs before it is used. */
export interface Setup {
  readonly settings: readonly string[];
  readonly statements: readonly string[];
}

/**
 * A statement number and its parameters. For a paged query, `keys` is the number of cursor columns. They come first in
 * each row, and their parameters come just before the last one, which is the limit.
 */
export type Query = readonly [statement: number, keys: number, ...parameters: (string | number)[]];

/**
 * What the thread can do:
 *
 * - `open`: opens the file and returns its full name;
 * - `run`: runs some statements;
 * - `query`: runs a query; each value of its rows is followed by `\0`;
 * - `prepare`: sets up the connection, and takes the statements that the next two name by their number;
 * - `write`: runs statements in one transaction. Statements and parameters are joined with `\0`, because one string is
 *   ten times cheaper to send than its parts, so parameters must not contain `\0`. A statement marked with `!` must
 *   change a row; otherwise the transaction is rolled back, and the reply has that statement's index;
 * - `read`: runs groups of prepared queries, formatted as for `query`. A page ends early once its last column totals
 *   `PAGE_LENGTH` characters. The reply has the same limit, so it may have fewer results than groups. An error always
 *   belongs to the first group;
 * - `copy`: copies the file as it is now;
 * - `export`: the next lines of an export, or nothing after the last one;
 * - `import`: stages the next bytes of an import, and returns the number of lines so far;
 * - `endImport`: commits the import, and returns the shard's row; `id` identifies the new claim;
 * - `dropImport`: discards the staged import;
 * - `start`: starts another thread, which replies on a port, and resolves when that thread has ended;
 * - `close`.
 */
export interface Requests {
  open(request: OpenRequest): string;
  run(statements: readonly string[]): void;
  query(sql: string): string;
  prepare(setup: Setup): void;
  write(steps: string): { readonly stoppedAt: number } | undefined;
  /** Takes `Query[][]` as JSON, because one string is cheaper to send than many small arrays. */
  read(groupsAsJson: string): string[][];
  copy(request: CopyRequest): Promise<void>;
  export(): Uint8Array<ArrayBuffer> | undefined;
  import(chunks: readonly Uint8Array[]): number;
  endImport(id: string): string;
  dropImport(): void;
  start(request: StartRequest): Promise<void>;
  close(): void;
}

/** Why a request failed. `code` identifies SQLite errors, and `name` all others. */
interface Failure {
  readonly message: string;
  readonly code: number;
  readonly name: string;
}

/** The reply to a request. Id 0 is for notifications: that the thread is ready, and the progress of a backup. */
type Reply = readonly [id: number, result: unknown, error?: Failure];

/** What the thread needs of other modules. */
interface Given {
  readonly lines: typeof exportLines;
  readonly startImport: (database: DatabaseSync) => Import;
  readonly start: typeof startThread;
  readonly lock: typeof tryLock;
  readonly commitFromSlot: typeof serveSlot;
  readonly files: Files;
  readonly pageLength: number;
}

/**
 * The thread's main function. It is started from its source text, so that it needs no permission to read a module. It
 * must therefore use nothing from outside but types and its arguments.
 */
function serve(
  thread: MessagePort,
  { DatabaseSync, backup }: typeof import("node:sqlite"),
  { lines, startImport, start, lock, commitFromSlot, files, pageLength }: Given,
): void {
  /** After `SQLITE_BUSY` nothing was written. After `SQLITE_IOERR` the outcome is unknown. */
  const [SQLITE_BUSY, SQLITE_IOERR] = [5, 10] as const;
  /** How long a transaction of another program is waited for. */
  const BUSY_MS = 5_000;
  /** Rows that are in memory at a time: a page of a thousand large ones may not fit. */
  const ROWS_AT_A_TIME = 100;
  /** The minimum time between two calls of `checkFiles` before writes. */
  const CHECK_INTERVAL_MS = 50;
  /** The coarsest resolution of timestamps in file systems. */
  const TIMESTAMP_STEP_MS = 2_000;
  // deno-lint-ignore cinema/pure-core -- No clock can be passed to this thread.
  const nowMs = (): number => performance.now();

  let file: string;
  let database: DatabaseSync;
  let unlock: (() => void) | undefined;
  let setup: Setup = { settings: [], statements: [] };
  let prepared: Prepared[] = [];
  let [begin, beginReading, commit, rollback]: (StatementSync | undefined)[] = [];
  /** Handles for detecting deletion. Closing the file's handle releases SQLite's locks, so it is closed last. */
  let watched: readonly [file: WatchedFile, log: WatchedFile] | undefined;
  let checkedAt = -Infinity;
  let folderPath: string;
  let folder = { changedAt: NaN, seenAt: 0, isSettled: false };
  let slot: SlotMemory | undefined;
  let exported: ExportedLines | undefined;
  let imported: Import | undefined;
  /** Why nothing can be read or written any more. */
  let gone: unknown;

  /** Resolves links, so that all names of a file share one lock. Creates the folder if the file does not exist. */
  function fullNameOf(path: string): string {
    try {
      return files.realPath(path);
    } catch (error) {
      if ((error as { code?: string }).code !== "ENOENT") throw error;
    }
    const [, folder, name] = /^(?:(.*)[/\\])?([^/\\]+)$/.exec(path)!;
    const parent = folder === undefined ? "." : folder === "" ? "/" : folder;
    files.makeFolders(parent);
    return `${files.realPath(parent).replace(/[/\\]$/, "")}/${name}`;
  }

  function connect(isReader: boolean): void {
    database = new DatabaseSync(file, { readOnly: isReader, timeout: BUSY_MS });
  }

  /** Not with `exec`: its errors have no code. */
  function run(texts: readonly string[]): void {
    for (const sql of texts) database.prepare(sql).all();
  }

  function prepare(given: Setup): void {
    setup = given;
    run(setup.settings);
    const transaction = ["begin immediate", "begin", "commit", "rollback"];
    [begin, beginReading, commit, rollback] = transaction.map((sql) => database.prepare(sql));
    prepared = setup.statements.map((sql) => {
      const statement = database.prepare(sql) as unknown as Prepared;
      statement.setReturnArrays(true);
      return statement;
    });
  }

  /** Called before each write. The check is throttled, because it takes longer than a statement. */
  function checkFilesIfDue(): void {
    if (gone !== undefined) throw gone;
    const now = nowMs();
    if (now - checkedAt < CHECK_INTERVAL_MS) return;
    checkedAt = now;
    checkFiles(SQLITE_BUSY);
  }

  /**
   * Detects that the file or its log was deleted. If other code in this process reads the file, SQLite's locks are
   * released. SQLite in another process may then assume that it is the last user, and delete the log. This connection
   * still has the log open, so it checkpoints it and starts a new one. Throws `code` if a reader blocks the checkpoint.
   */
  function checkFiles(code: number): void {
    if (watched === undefined) {
      watched = [files.watch(file), files.watch(`${file}-wal`)];
      return;
    }
    const [main, log] = watched;
    if (main.isDeleted()) {
      throw gone = Object.assign(new Error("the file was deleted or replaced while it was open"), { name: "Deleted" });
    }
    if (!log.isDeleted()) return;
    const { busy } = database.prepare("pragma wal_checkpoint(full)").get() as { busy: number };
    if (busy !== 0) throw Object.assign(new Error("The log was deleted while the file is read"), { errcode: code });
    log.close();
    watched = undefined;
    database.close();
    main.close();
    connect(false);
    prepare(setup);
    // A first write makes the new log.
    run(["begin immediate", "commit"]);
    checkFiles(code);
  }

  /**
   * Makes sure after a commit, and before it is confirmed, that the log still exists. On Linux a `stat` of the log
   * makes the next commit a quarter slower, so that is skipped while its folder shows no change.
   */
  function checkLog(): void {
    const [changedAt, now] = [folderChangedAt(), nowMs()];
    if (changedAt !== folder.changedAt) folder = { changedAt, seenAt: now, isSettled: false };
    if (folder.isSettled) return;
    if (watched![1].isDeleted()) checkFiles(SQLITE_IOERR);
    // Until then a further change could get the same timestamp.
    folder.isSettled = now - folder.seenAt > TIMESTAMP_STEP_MS;
  }

  /** `NaN`, which equals nothing, when the folder is gone or may not be read. */
  function folderChangedAt(): number {
    try {
      return files.lstat(folderPath).mtime?.getTime() ?? NaN;
    } catch {
      return NaN;
    }
  }

  function textOf(rows: readonly Row[]): string {
    let text = "";
    for (const row of rows) text += `${row.join("\0")}\0`;
    return text;
  }

  function read([statement, keys, ...parameters]: Query): string {
    const query = prepared[statement]!;
    if (keys === 0) return textOf(query.all(...parameters));
    let left = parameters.pop() as number;
    let text = "";
    for (let length = 0; left > 0; left -= ROWS_AT_A_TIME) {
      const limit = Math.min(left, ROWS_AT_A_TIME);
      const rows = query.all(...parameters, limit);
      for (const row of rows) {
        text += `${row.join("\0")}\0`;
        length += (row.at(-1) as string).length;
        if (length >= pageLength) return text;
      }
      if (rows.length < limit) break;
      parameters.splice(-keys, keys, ...rows.at(-1)!.slice(0, keys));
    }
    return text;
  }

  const requests: Requests = {
    open({ path, isReader, slot: memory }) {
      slot = memory;
      if (isReader) file = path;
      else {
        file = fullNameOf(path);
        folderPath = file.replace(/[^/\\]+$/, "");
        unlock = lockFile(`${file}-lock`);
        if (unlock === undefined) throw Object.assign(new Error("The file is locked"), { errcode: SQLITE_BUSY });
      }
      connect(isReader);
      return file;
    },
    run,
    query(sql) {
      const query = database.prepare(sql) as unknown as Prepared;
      query.setReturnArrays(true);
      return textOf(query.all());
    },
    prepare,
    write(steps) {
      const parts = steps.split("\0");
      checkFilesIfDue();
      begin!.run();
      try {
        for (let at = 0, step = 0; at < parts.length; step++) {
          const name = parts[at]!;
          const count = Number(parts[at + 1]);
          const { changes } = prepared[parseInt(name)]!.run(...parts.slice(at + 2, at + 2 + count));
          if (changes === 0 && name.endsWith("!")) {
            rollback!.run();
            return { stoppedAt: step };
          }
          at += 2 + count;
        }
        commit!.run();
        // Wakes the main thread early, which takes longer than `checkLog`. The commit is confirmed only after that.
        if (slot !== undefined) Atomics.notify(slot.stored, 0);
        checkLog();
        return undefined;
      } catch (error) {
        // On a full disk SQLite has already rolled back, and a second rollback would throw.
        if (database.isTransaction) rollback!.run();
        throw error;
      }
    },
    read(groupsAsJson) {
      if (gone !== undefined) throw gone;
      const groups: readonly (readonly Query[])[] = JSON.parse(groupsAsJson);
      const results: string[][] = [];
      // Without a transaction each query would lock the file, which takes longer than most queries.
      beginReading!.run();
      try {
        for (let length = 0; results.length < groups.length && length < pageLength;) {
          const texts = groups[results.length]!.map(read);
          results.push(texts);
          for (const text of texts) length += text.length;
        }
      } catch (error) {
        if (results.length === 0) throw error;
      } finally {
        if (database.isTransaction) commit!.run();
      }
      return results;
    },
    async copy({ path, stop }) {
      // Without a transaction the copy would begin anew with each commit.
      run(["begin", "select * from shard"]);
      const taken = Object.assign(new Error("There is a file already"), { name: "AlreadyExists" });
      if (exists(path)) throw taken;
      const name = `${path}-part`;
      // The lock distinguishes a backup in progress from the remains of one whose process was killed.
      const unlockPart = lockFile(`${name}-lock`);
      if (unlockPart === undefined) throw taken;
      try {
        if (exists(path)) throw taken;
        for (const left of [name, `${name}-journal`]) remove(left);
        await backup(database, name, {
          rate: 100,
          progress({ totalPages, remainingPages }) {
            if (Atomics.load(stop, 0) !== 0) throw new Error("The copy was ended");
            replyPort.postMessage([0, totalPages - remainingPages]);
          },
        });
        // Renamed last, so that a partial copy never has the final name.
        files.rename(name, path);
      } catch (error) {
        remove(name);
        throw error;
      } finally {
        unlockPart();
        remove(`${name}-lock`);
      }
    },
    export: () => (exported ??= lines(database)).next(),
    import: (chunks) => (imported ??= startImport(database)).take(chunks),
    endImport(id) {
      checkFilesIfDue();
      const row = (imported ??= startImport(database)).end(id);
      imported = undefined;
      checkLog();
      return row;
    },
    dropImport() {
      imported?.drop();
      imported = undefined;
    },
    async start({ program, port }) {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      const other: Channel = start<Reply>(
        program,
        ([id]) => id === 0 ? other.postMessage(port, [port]) : resolve(),
        (why) => reject(new Error(why)),
      );
      await promise.finally(() => other.close());
    },
    close() {
      try {
        // Undefined if opening failed.
        (database as DatabaseSync | undefined)?.close();
      } finally {
        for (const handle of watched ?? []) handle.close();
        unlock?.();
      }
    },
  };

  function exists(path: string): boolean {
    try {
      files.lstat(path);
      return true;
    } catch (error) {
      if ((error as { code?: string }).code === "ENOENT") return false;
      throw error;
    }
  }

  function remove(path: string): void {
    if (exists(path)) files.remove(path);
  }

  function lockFile(path: string): (() => void) | undefined {
    // SQLite would not say why it cannot create the file. Touching an existing file would release its lock.
    if (!exists(path)) files.touch(path);
    return lock(path, DatabaseSync);
  }

  /** Where replies go: to the parent thread, or to the port that the parent has handed over. */
  let replyPort = thread;

  async function handleMessage({ data }: MessageEvent): Promise<void> {
    if (data instanceof MessagePort) {
      replyPort = data;
      data.onmessage = handleMessage;
      return replyPort.postMessage([0]);
    }
    const [id, name, argument] = data;
    try {
      const answer = requests[name as keyof Requests](argument as never);
      const result = answer instanceof Promise ? await answer : answer;
      replyPort.postMessage([id, result], result instanceof Uint8Array ? [result.buffer as ArrayBuffer] : []);
    } catch (error) {
      replyWithError(id, error);
    }
    if (name === "write" && slot !== undefined) commitFromSlot(slot, id, writeFromSlot);
    if (name === "close" && replyPort !== thread) thread.postMessage([id]);
  }

  function writeFromSlot(id: number, steps: string): boolean {
    try {
      const stopped = requests.write(steps);
      if (stopped === undefined) return true;
      replyPort.postMessage([id, stopped]);
    } catch (error) {
      replyWithError(id, error);
    }
    return false;
  }

  function replyWithError(id: number, error: unknown): void {
    const { message, errcode = -1, name, code } = error as Error & {
      readonly errcode?: number;
      readonly code?: string;
    };
    replyPort.postMessage([id, undefined, { message, code: errcode, name: name === "Error" ? code ?? name : name }]);
  }

  thread.onmessage = handleMessage;
  thread.postMessage([0]);
}

/** An error of SQLite, with its extended code: https://www.sqlite.org/rescode.html; or another one, with its name. */
export class SqliteError extends Error {
  override name = "SqliteError";
  /** -1 if the error is not from SQLite. */
  readonly code: number;
  /** What the error was called in the thread. */
  readonly kind: string;

  /** Creates the error. */
  constructor({ message, code, name }: Failure) {
    super(message);
    this.code = code;
    this.kind = name;
  }
}

/** The source text of the thread. */
function program(): string {
  return `(thread, sqlite) => (${serve})(thread, sqlite, {
    lines: ${exportLines},
    startImport: (database) => (${newImport})(database, ${newLineReader}),
    start: ${startThread},
    lock: ${tryLock},
    commitFromSlot: ${serveSlot},
    files: (${platformFiles})(),
    pageLength: ${PAGE_LENGTH},
  })`;
}

/** See the module. Requests are answered in the order in which they were made. */
export class SqliteThread {
  readonly #channel: Channel;
  readonly #asked: Map<number, PromiseWithResolvers<unknown>> = new Map();
  #slot: CommitSlot | undefined;
  #lastId = 0;
  #failure: { readonly cause: unknown } | undefined;

  private constructor(connect: (onMessage: (reply: Reply) => void) => Channel, copied?: (pages: number) => void) {
    this.#channel = connect((reply) => {
      this.#slot?.poll();
      if (reply[0] === 0 && !this.#asked.has(0)) copied?.(reply[1] as number);
      else this.#settle(reply);
    });
  }

  /** Starts a thread. The runtime blocks the event loop for tens of ms to do so. */
  static start(): SqliteThread {
    checkPlatform();
    const failed = (why: string): void => thread.end(new Error(`The thread of the store has failed: ${why}`));
    const thread: SqliteThread = new SqliteThread((onMessage) => startThread(program(), onMessage, failed));
    return thread;
  }

  /** Starts a thread from the worker, to avoid blocking the caller. `copied` receives a backup's page count. */
  startOther(copied?: (pages: number) => void): SqliteThread {
    // deno-lint-ignore cinema/pure-core -- It carries requests, and is no timer.
    const { port1, port2 } = new MessageChannel();
    const other = new SqliteThread((onMessage) => {
      port1.onmessage = ({ data }) => onMessage(data);
      return port1;
    }, copied);
    this.#ask("start", { program: program(), port: port2 }, [port2]).then(
      () => {
        // The thread ends after `close`, its last request. That reply uses another port, and may not be here yet.
        other.#asked.get(other.#lastId)?.resolve(undefined);
        other.end(new Error("The thread has ended"));
      },
      (error) => other.end(error),
    );
    return other;
  }

  /** Opens a file, and returns its full name. */
  async open(request: OpenRequest): Promise<string> {
    await this.#answerTo(0);
    if (!request.isReader) this.#slot = new CommitSlot((id) => this.#settle([id, undefined]));
    return await this.ask("open", { ...request, slot: this.#slot?.memory });
  }

  /** Sends a request. Rejects with a {@linkcode SqliteError} if it fails in the thread. */
  ask<K extends keyof Requests>(
    name: K,
    ...[argument]: Parameters<Requests[K]>
  ): Promise<Awaited<ReturnType<Requests[K]>>> {
    return this.#ask(name, argument) as Promise<Awaited<ReturnType<Requests[K]>>>;
  }

  /** Closes the file after all earlier requests, and ends the thread. Later requests are rejected with `cause`. */
  async close(cause: unknown): Promise<void> {
    try {
      if (this.#failure === undefined) {
        const closed = this.ask("close");
        this.#failure = { cause };
        await closed;
      }
    } finally {
      this.end(cause);
    }
  }

  /** Closes the channel, and rejects all pending requests. */
  end(cause: unknown): void {
    this.#failure ??= { cause };
    this.#channel.close();
    this.#slot?.close();
    for (const { reject } of this.#asked.values()) reject(this.#failure.cause);
    this.#asked.clear();
  }

  #ask(name: keyof Requests, argument: unknown, transfer: Transferable[] = []): Promise<unknown> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure.cause);
    const id = this.#lastId + 1;
    if (name !== "write" || this.#asked.size > 0 || !this.#slot?.offer(id, argument as string)) {
      this.#slot?.interrupt(id);
      this.#channel.postMessage([id, name, argument], transfer);
    }
    // Only now, because `postMessage` may throw and the slot relies on ids without gaps.
    this.#lastId = id;
    return this.#answerTo(id);
  }

  #settle([id, result, error]: Reply): void {
    const asked = this.#asked.get(id);
    this.#asked.delete(id);
    if (error === undefined) asked?.resolve(result);
    else asked?.reject(new SqliteError(error));
  }

  #answerTo(id: number): Promise<unknown> {
    const asked = Promise.withResolvers<unknown>();
    this.#asked.set(id, asked);
    return asked.promise;
  }
}
