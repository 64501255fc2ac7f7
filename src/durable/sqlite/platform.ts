/**
 * What the SQLite store does differently on Deno than on Node.js and Bun: threads, locks and files.
 *
 * The text of `startThread`, `tryLock` and `platformFiles` is a part of the program of the thread, so they use nothing
 * from outside of themselves.
 * @module
 */

// deno-lint-ignore-file no-process-global -- An import would not go along with the text of a function.

import type { DatabaseSync } from "node:sqlite";
import { RUNTIMES } from "../../internal/requirements.ts";

/** Throws where the runtime lacks the newest thing that the store needs of it. */
export function checkPlatform(): void {
  const isRecent = typeof Deno !== "undefined"
    ? "tryLockSync" in Deno.FsFile.prototype
    : "setReturnArrays" in (process.getBuiltinModule?.("node:sqlite")?.StatementSync.prototype ?? {});
  if (!isRecent) throw new Error(`Cannot use SqliteStore: this runtime is too old; it needs ${RUNTIMES}, or later`);
}

/** The way to another thread. */
export interface Line {
  postMessage(message: unknown, transfer: Transferable[]): void;
  close(): void;
}

/**
 * Starts a thread. `main` is the text of a function, which is called there with the port to this thread and the module
 * `node:sqlite`. Closing the line ends the thread.
 */
export function startThread<T>(main: string, heard: (message: T) => void, failed: (why: string) => void): Line {
  if (typeof Deno !== "undefined") {
    const text = `import * as sqlite from "node:sqlite"; (${main})(self, sqlite)`;
    const worker = new Worker(`data:text/javascript,${encodeURIComponent(text)}`, { type: "module" });
    worker.onmessage = ({ data }) => heard(data);
    worker.onerror = (event) => {
      event.preventDefault();
      failed(event.message);
    };
    return {
      postMessage: (message, transfer) => worker.postMessage(message, transfer),
      close: () => worker.terminate(),
    };
  }
  const threads = process.getBuiltinModule("node:worker_threads");
  const text = `const load = process.getBuiltinModule;
    (${main})(load("node:worker_threads").parentPort, load("node:sqlite"))`;
  const worker = new threads.Worker(text, { eval: true });
  worker.on("message", heard).on("error", (error: Error) => failed(error.message));
  worker.on("exit", () => failed("it has ended"));
  return {
    postMessage: (message, transfer) => worker.postMessage(message, transfer as ArrayBuffer[]),
    close: () => worker.terminate(),
  };
}

/**
 * Locks an empty file, which is made if need be, until the function that is returned is called or the process ends.
 * Undefined when somebody else has the lock, in this process or in another one.
 */
export function tryLock(path: string, Database: typeof DatabaseSync): (() => void) | undefined {
  const SQLITE_BUSY = 5;
  // Node.js and Bun have no call that locks a file. An open transaction does it on all runtimes.
  const database = new Database(path);
  let file: Deno.FsFile | undefined;
  function unlock(): undefined {
    if (database.isOpen) database.close();
    file?.close();
  }
  try {
    for (const sql of ["pragma journal_mode = memory", "begin immediate"]) database.prepare(sql).all();
    if (typeof Deno === "undefined") return unlock;
    // The lock of SQLite ends when this process reads the file by itself, as in a copy of the folder. Deno's does not.
    file = Deno.openSync(path, { read: true, write: true });
    if (file.tryLockSync(true)) return unlock;
    // On some systems the two kinds of lock exclude each other. There the second one is enough.
    database.close();
    return file.tryLockSync(true) ? unlock : unlock();
  } catch (error) {
    unlock();
    if ((error as { errcode?: number }).errcode === SQLITE_BUSY) return undefined;
    throw error;
  }
}

/** What the store does with files beside SQLite. An error of the system has a `code`, such as `"ENOENT"`. */
export interface Files {
  realPath(path: string): string;
  lstat(path: string): { readonly mtime: Date | null };
  makeFolders(path: string): void;
  /** Makes an empty file where there is none. */
  touch(path: string): void;
  rename(from: string, to: string): void;
  remove(path: string): void;
  watch(path: string): WatchedFile;
}

/** A file that is kept open to see whether it is deleted. */
export interface WatchedFile {
  isDeleted(): boolean;
  close(): void;
}

/** The files of this runtime. Deno has `node:fs` too, but there `isDeleted`, which follows each commit, is slower. */
export function platformFiles(): Files {
  if (typeof Deno !== "undefined") {
    return {
      realPath: Deno.realPathSync,
      lstat: Deno.lstatSync,
      makeFolders: (path) => Deno.mkdirSync(path, { recursive: true }),
      touch: (path) => Deno.writeTextFileSync(path, "", { append: true }),
      rename: Deno.renameSync,
      remove: Deno.removeSync,
      watch(path) {
        const file = Deno.openSync(path);
        return { isDeleted: () => file.statSync().nlink === 0, close: () => file.close() };
      },
    };
  }
  const fs = process.getBuiltinModule("node:fs");
  return {
    realPath: fs.realpathSync,
    lstat: fs.lstatSync,
    makeFolders: (path) => fs.mkdirSync(path, { recursive: true }),
    touch: (path) => fs.appendFileSync(path, ""),
    rename: fs.renameSync,
    remove: fs.unlinkSync,
    watch(path) {
      const file = fs.openSync(path, "r");
      return { isDeleted: () => fs.fstatSync(file).nlink === 0, close: () => fs.closeSync(file) };
    },
  };
}
