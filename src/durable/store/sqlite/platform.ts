/**
 * What the SQLite store does differently on Deno than on Node.js and Bun: threads, locks and files.
 * @module
 */

// deno-lint-ignore-file no-process-global -- Bundlers would try to resolve an import of `node:process`.

import type { DatabaseSync } from "node:sqlite";

/** Whether the runtime is recent enough for the store. */
export function isSupported(): boolean {
  // On Deno 2.7 `Atomics.waitAsync` exists but does not wake the event loop, so commits would hang.
  return typeof Deno !== "undefined"
    ? !/^(1|2\.[0-7])\./.test(Deno.version.deno)
    : "setReturnArrays" in (process.getBuiltinModule?.("node:sqlite")?.StatementSync.prototype ?? {});
}

/** A message channel to another thread. */
export interface Channel {
  /** Deno takes a slower way if there is a `transfer`, even an empty one. */
  postMessage(message: unknown, transfer?: Transferable[]): void;
  close(): void;
}

/**
 * Runs the program that it is sent. As a module, the program would take the thread twice as long to start, so it is one
 * only if a flag of V8 forbids `eval`.
 */
const DENO_LOADER = `import * as sqlite from "node:sqlite";
  onmessage = async ({ data }) => {
    let main;
    try {
      main = (0, eval)(data);
    } catch {
      main = (await import("data:text/javascript," + encodeURIComponent("export default " + data))).default;
    }
    main(self, sqlite);
  };`;

/**
 * Starts a thread. `main` is the source of a function, which is called there with the port to this thread and the
 * module `node:sqlite`. Its messages must be arrays. Closing the channel terminates the thread.
 */
export function startThread<T>(main: string, onMessage: (message: T) => void, failed: (why: string) => void): Channel {
  if (typeof Deno !== "undefined") {
    const worker = new Worker(`data:text/javascript,${encodeURIComponent(DENO_LOADER)}`, { type: "module" });
    worker.postMessage(main);
    worker.onmessage = ({ data }) => onMessage(data);
    worker.onerror = (event) => {
      event.preventDefault();
      failed(event.message);
    };
    return {
      postMessage: (message, transfer) => worker.postMessage(message, transfer!),
      close: () => worker.terminate(),
    };
  }
  const threads = process.getBuiltinModule("node:worker_threads");
  const text = `const load = process.getBuiltinModule;
    (${main})(load("node:worker_threads").parentPort, load("node:sqlite"))`;
  // A worker inherits flags and `NODE_OPTIONS`, and with them the program's preloads, which must not run again here.
  // Permissions are flags too, so a process that is restricted passes everything on.
  const isolation = process.permission === undefined ? { execArgv: ["--no-warnings"], env: {} } : {};
  const worker = new threads.Worker(text, { eval: true, ...isolation });
  // `node --watch` posts messages of its own on this port.
  worker.on("message", (message) => Array.isArray(message) && onMessage(message as T));
  worker.on("error", (error: Error) => failed(error.message));
  worker.on("exit", () => failed("it exited unexpectedly"));
  return {
    postMessage: (message, transfer) => worker.postMessage(message, transfer as ArrayBuffer[]),
    close: () => worker.terminate(),
  };
}

/**
 * Locks an empty file, creating it if necessary, until the returned function is called or the process exits. Returns
 * undefined if this or another process already holds the lock.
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
    // SQLite's lock is released when other code in this process reads the file, say to copy the folder. Deno's is not.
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

/** File operations outside of SQLite. System errors have a `code`, such as `"ENOENT"`. */
export interface Files {
  realPath(path: string): string;
  lstat(path: string): FileInfo;
  readLink(path: string): string;
  makeFolders(path: string): void;
  /** Creates an empty file unless one exists. */
  touch(path: string): void;
  rename(from: string, to: string): void;
  remove(path: string): void;
  open(path: string, mode: "read" | "write"): OpenFile;
}

/** What a path names. */
export interface FileInfo {
  /** In ms since 1970; `NaN` if it is unknown. */
  readonly changedAt: number;
  readonly isFolder: boolean;
  /** The number of hard links. */
  readonly names: number;
}

/** A handle of a file. Closing it releases the locks that SQLite has on that file in this process. */
export interface OpenFile {
  isDeleted(): boolean;
  /** Returns the bytes in a buffer of their own; undefined if the file ends before them. */
  read(position: number, length: number): DataView | undefined;
  write(position: number, bytes: Uint8Array): void;
  /** Waits until the disk has what was written. */
  sync(): void;
  close(): void;
}

/** This runtime's file operations. Deno has `node:fs` too, but it is slower for the check after each commit. */
export function platformFiles(): Files {
  if (typeof Deno !== "undefined") {
    return {
      realPath: Deno.realPathSync,
      lstat(path) {
        const { mtime, isDirectory, nlink } = Deno.lstatSync(path);
        return { changedAt: mtime?.getTime() ?? NaN, isFolder: isDirectory, names: nlink ?? 1 };
      },
      readLink: Deno.readLinkSync,
      makeFolders: (path) => Deno.mkdirSync(path, { recursive: true }),
      touch: (path) => Deno.writeTextFileSync(path, "", { append: true }),
      rename: Deno.renameSync,
      remove: Deno.removeSync,
      open(path, mode) {
        const file = Deno.openSync(path, { read: true, write: mode === "write" });
        function seek(position: number): Deno.FsFile {
          file.seekSync(position, Deno.SeekMode.Start);
          return file;
        }
        return {
          isDeleted: () => file.statSync().nlink === 0,
          ...wholeTransfers((bytes, at) => seek(at).readSync(bytes) ?? 0, (bytes, at) => seek(at).writeSync(bytes)),
          sync: () => file.syncDataSync(),
          close: () => file.close(),
        };
      },
    };
  }
  const fs = process.getBuiltinModule("node:fs");
  return {
    realPath: fs.realpathSync,
    lstat(path) {
      const info = fs.lstatSync(path);
      return { changedAt: info.mtimeMs, isFolder: info.isDirectory(), names: info.nlink };
    },
    readLink: fs.readlinkSync,
    makeFolders: (path) => fs.mkdirSync(path, { recursive: true }),
    touch: (path) => fs.appendFileSync(path, ""),
    rename: fs.renameSync,
    remove: fs.unlinkSync,
    open(path, mode) {
      const file = fs.openSync(path, mode === "write" ? "r+" : "r");
      return {
        isDeleted: () => fs.fstatSync(file).nlink === 0,
        ...wholeTransfers(
          (bytes, at) => fs.readSync(file, bytes, 0, bytes.length, at),
          (bytes, at) => fs.writeSync(file, bytes, 0, bytes.length, at),
        ),
        sync: () => fs.fdatasyncSync(file),
        close: () => fs.closeSync(file),
      };
    },
  };
}

/** A system call that may transfer only some of the bytes, and returns how many. */
type Transfer = (bytes: Uint8Array, position: number) => number;

function wholeTransfers(read: Transfer, write: Transfer): Pick<OpenFile, "read" | "write"> {
  return {
    read(position, length) {
      const bytes = new Uint8Array(length);
      for (let done = 0; done < length;) {
        const count = read(bytes.subarray(done), position + done);
        if (count === 0) return undefined;
        done += count;
      }
      return new DataView(bytes.buffer);
    },
    write(position, bytes) {
      for (let done = 0; done < bytes.length;) done += write(bytes.subarray(done), position + done);
    },
  };
}
