/**
 * The program of the thread that owns a SQLite connection. The library does not import this folder: `deno task worker`
 * compiles it into the text in `../gen/program.ts`.
 * @module
 */

import { backup, DatabaseSync, type StatementSync } from "node:sqlite";
import { PAGE_LENGTH } from "../../../limits.ts";
import { serveSlot, type SlotMemory } from "../commit_slot.ts";
import { type Channel, platformFiles, startThread, tryLock, type WatchedFile } from "../platform.ts";
import type { Query, Reply, Requests, Setup } from "../requests.ts";
import { exportChunks } from "./export.ts";
import { type Import, newImport } from "./import.ts";
import { PagedQuery, type Prepared, prepareRows, type Row } from "./pages.ts";

/** After `SQLITE_BUSY` nothing was written. After `SQLITE_IOERR` the outcome is unknown. */
const [SQLITE_BUSY, SQLITE_IOERR] = [5, 10] as const;
/** How long a transaction of another program is waited for. */
const BUSY_MS = 5_000;
/** The minimum time between two calls of `checkFiles` before writes. */
const CHECK_INTERVAL_MS = 50;
/** The coarsest resolution of timestamps in file systems. */
const TIMESTAMP_STEP_MS = 2_000;
// deno-lint-ignore cinema/pure-core -- No clock can be passed to this thread.
const nowMs = (): number => performance.now();

const files = platformFiles();
/** The port to the thread that started this one. */
let thread: MessagePort;
let file: string;
let database: DatabaseSync;
let unlock: (() => void) | undefined;
let setup: Setup = { settings: [], statements: [] };
let prepared: Prepared[] = [];
/** The statements that were read in pages so far, by their number. */
let paged: (PagedQuery | undefined)[] = [];
let [begin, beginReading, commit, rollback]: (StatementSync | undefined)[] = [];
/** Handles for detecting deletion. Closing the file's handle releases SQLite's locks, so it is closed last. */
let watched: readonly [file: WatchedFile, log: WatchedFile] | undefined;
let checkedAt = -Infinity;
let folderPath: string;
let folder = { changedAt: NaN, seenAt: 0, isSettled: false };
let slot: SlotMemory | undefined;
let exported: ReturnType<typeof exportChunks> | undefined;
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
  prepared = setup.statements.map((sql) => prepareRows(database, sql));
  paged = [];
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
  if (keys === 0) return textOf(prepared[statement]!.all(...parameters));
  const query = paged[statement] ??= new PagedQuery(database, setup.statements[statement]!);
  const limit = parameters.pop() as number;
  const cursor = parameters.splice(-keys);
  let [text, length] = ["", 0];
  for (const row of query.rows(parameters, cursor, limit)) {
    text += `${row.join("\0")}\0`;
    length += (row.at(-1) as string).length;
    if (length >= PAGE_LENGTH) break;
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
  query: (sql) => textOf(prepareRows(database, sql).all()),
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
      for (let length = 0; results.length < groups.length && length < PAGE_LENGTH;) {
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
  export: () => (exported ??= exportChunks(database)).next().value,
  import: (chunks) => (imported ??= newImport(database)).take(chunks),
  endImport(id) {
    checkFilesIfDue();
    const row = (imported ??= newImport(database)).end(id);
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
    const other: Channel = startThread<Reply>(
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
  return tryLock(path, DatabaseSync);
}

/** Where replies go: to the parent thread, or to the port that the parent has handed over. */
let replyPort: MessagePort;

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
  if (name === "write" && slot !== undefined) serveSlot(slot, id, writeFromSlot);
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

/** Answers the requests that arrive from the parent thread. */
export function serve(parent: MessagePort): void {
  thread = replyPort = parent;
  thread.onmessage = handleMessage;
  thread.postMessage([0]);
}
