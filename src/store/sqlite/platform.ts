/**
 * What the SQLite store does differently on Deno, Node.js and Bun: threads and files.
 * @module
 */

// deno-lint-ignore-file no-process-global -- Bundlers would try to resolve an import of `node:process`.

/** Whether the runtime is Node.js itself. */
export function isNode(): boolean {
  return typeof Deno === "undefined" && process.versions["bun"] === undefined;
}

/** A message channel to another thread. */
export interface Channel {
  /** Deno is slower if it is given a `transfer`, even an empty one. */
  postMessage(message: unknown, transfer?: Transferable[]): void;
  close(): void;
}

/**
 * The worker bootstrap on Deno, which evaluates the source that it receives. Importing the source as a module doubles
 * the startup time, so that is only the fallback for when a V8 flag forbids `eval`.
 */
const DENO_LOADER = `import * as paths from "node:path";
  import * as sqlite from "node:sqlite";
  onmessage = async ({ data }) => {
    let main;
    try {
      main = (0, eval)(data);
    } catch {
      main = (await import("data:text/javascript," + encodeURIComponent("export default " + data))).default;
    }
    main(self, sqlite, paths);
  };`;

/**
 * Starts a thread. `main` is the source of a function, which is called there with the port to this thread and the
 * modules `node:sqlite` and `node:path`. Its messages must be arrays. Closing the channel terminates the thread.
 */
export function startThread<T>(main: string, onMessage: (message: T) => void, failed: (why: string) => void): Channel {
  if (isNode()) return startOnNode(main, onMessage, failed);
  const worker = typeof Deno !== "undefined" ? startOnDeno(main) : startOnBun(main, failed);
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

function startOnDeno(main: string): Worker {
  const worker = new Worker(`data:text/javascript,${encodeURIComponent(DENO_LOADER)}`, { type: "module" });
  worker.postMessage(main);
  return worker;
}

/** Bun has `node:worker_threads` too, but needs about 20 ms to load it in both threads. */
function startOnBun(main: string, failed: (why: string) => void): Worker {
  const text = `(${main})(self, process.getBuiltinModule("node:sqlite"), process.getBuiltinModule("node:path"))`;
  const url = URL.createObjectURL(new Blob([text], { type: "text/javascript" }));
  const worker = new Worker(url);
  worker.addEventListener("close", () => {
    URL.revokeObjectURL(url);
    failed("it exited unexpectedly");
  });
  return worker;
}

function startOnNode<T>(main: string, onMessage: (message: T) => void, failed: (why: string) => void): Channel {
  const threads = process.getBuiltinModule("node:worker_threads");
  const text = `const load = process.getBuiltinModule;
    (${main})(load("node:worker_threads").parentPort, load("node:sqlite"), load("node:path"))`;
  // A worker inherits flags and `NODE_OPTIONS`, and with them the program's preloads, which must not run again here.
  // The exception is a process under the permission model, whose worker must inherit the permission flags.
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

/** Whether a process loses its locks on a file when it closes any handle of that file. Only Windows differs. */
export function hasPosixLocks(): boolean {
  return typeof Deno !== "undefined" ? Deno.build.os !== "windows" : process.platform !== "win32";
}

/**
 * Whether the second lock, which survives the closing of other file handles, must be a socket. Node.js and Bun have no
 * file locking API, and only Linux has sockets whose name disappears with their process.
 */
export function locksBySocket(): boolean {
  return typeof Deno === "undefined" && process.platform === "linux";
}

/** File operations outside of SQLite. System errors have a `code`, such as `"ENOENT"`. */
export interface Files {
  realPath(path: string): string;
  lstat(path: string): FileInfo;
  /** The device and inode that a path names. No other file has them while this one is open. */
  identify(path: string): string;
  readLink(path: string): string;
  makeFolders(path: string): void;
  /** Creates an empty file unless one exists. */
  touch(path: string): void;
  rename(from: string, to: string): void;
  remove(path: string): void;
  /** Never use it for a database or its `-shm` file: closing the handle would release SQLite's locks. */
  open(path: string, mode: "read" | "write"): OpenFile;
}

/** The metadata of a file or folder. */
export interface FileInfo {
  /** The modification time in Unix milliseconds, or `NaN` if it is unknown. */
  readonly changedAt: number;
  readonly isFolder: boolean;
  /** The number of hard links. */
  readonly names: number;
}

/** Bytes that can be read at any position. */
export interface Readable {
  /** Reads `length` bytes into a new buffer. Returns undefined if the file is too short. */
  read(position: number, length: number): DataView | undefined;
}

/** A handle of a file. It is closed when its thread ends, at the latest. */
export interface OpenFile extends Readable {
  isDeleted(): boolean;
  /** Takes a lock that belongs to this handle, and returns false if another has it. Only Deno has such locks. */
  tryLock?(): boolean;
  /** Makes the file empty, which also sets the time of its last change. */
  truncate(): void;
  /** Flushes written data to disk (`fsync`). */
  sync(): void;
  close(): void;
}

/** This runtime's file operations. Deno has `node:fs` too, but it is slower for the check after each commit. */
export function platformFiles(): Files {
  return typeof Deno !== "undefined" ? denoFiles() : nodeFiles();
}

function denoFiles(): Files {
  return {
    realPath: Deno.realPathSync,
    lstat(path) {
      const { mtime, isDirectory, nlink } = Deno.lstatSync(path);
      return { changedAt: mtime?.getTime() ?? NaN, isFolder: isDirectory, names: nlink ?? 1 };
    },
    identify(path) {
      const { dev, ino } = Deno.lstatSync(path);
      return `${dev}-${ino}`;
    },
    readLink: Deno.readLinkSync,
    makeFolders: (path) => Deno.mkdirSync(path, { recursive: true }),
    touch: (path) => Deno.writeTextFileSync(path, "", { append: true }),
    rename: Deno.renameSync,
    remove: Deno.removeSync,
    open(path, mode) {
      const file = Deno.openSync(path, { read: true, write: mode === "write" });
      return {
        ...readableBy((bytes, position) => {
          file.seekSync(position, Deno.SeekMode.Start);
          return file.readSync(bytes) ?? 0;
        }),
        isDeleted: () => file.statSync().nlink === 0,
        tryLock: () => file.tryLockSync(true),
        truncate: () => file.truncateSync(),
        sync: () => file.syncSync(),
        close: () => file.close(),
      };
    },
  };
}

function nodeFiles(): Files {
  const fs = process.getBuiltinModule("node:fs");
  return {
    realPath: fs.realpathSync,
    lstat(path) {
      const info = fs.lstatSync(path);
      return { changedAt: info.mtimeMs, isFolder: info.isDirectory(), names: info.nlink };
    },
    identify(path) {
      const { dev, ino } = fs.lstatSync(path, { bigint: true });
      return `${dev}-${ino}`;
    },
    readLink: fs.readlinkSync,
    makeFolders: (path) => fs.mkdirSync(path, { recursive: true }),
    touch: (path) => fs.appendFileSync(path, ""),
    rename: fs.renameSync,
    remove: fs.unlinkSync,
    open(path, mode) {
      const file = fs.openSync(path, mode === "write" ? "r+" : "r");
      return {
        ...readableBy((bytes, position) => fs.readSync(file, bytes, 0, bytes.length, position)),
        isDeleted: () => fs.fstatSync(file).nlink === 0,
        truncate: () => fs.ftruncateSync(file),
        sync: () => fs.fsyncSync(file),
        close: () => fs.closeSync(file),
      };
    },
  };
}

/** Builds a `Readable` from a read call that may be partial, and that returns the number of bytes read. */
export function readableBy(readSome: (bytes: Uint8Array, position: number) => number): Readable {
  return {
    read(position, length) {
      const bytes = new Uint8Array(length);
      for (let done = 0; done < length;) {
        const count = readSome(bytes.subarray(done), position + done);
        if (count === 0) return undefined;
        done += count;
      }
      return new DataView(bytes.buffer);
    },
  };
}

/** Runs a file operation, and returns undefined if it fails because the file does not exist. */
export function unlessMissing<T>(operation: () => T): T | undefined {
  try {
    return operation();
  } catch (error) {
    const { code } = error as { code?: string };
    if (code === "ENOENT") return undefined;
    throw error;
  }
}
