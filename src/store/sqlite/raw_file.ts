/**
 * The only place where a database file is opened outside of SQLite.
 *
 * When a process closes any handle of a file, POSIX releases all of its locks on that file, including those of the
 * program's own connections. Other programs then believe that they are alone, and damage the file. So a handle is
 * closed only when no connection has the file open, and otherwise stays open for the next store of that file. The
 * handle belongs to the thread that uses the store, because Deno closes a worker's handles when the worker ends.
 *
 * All calls are synchronous: for an asynchronous one, Deno duplicates the handle and closes the duplicate.
 * @module
 */

// deno-lint-ignore-file no-process-global -- Bundlers would try to resolve an import of `node:process`.

import { hasPosixLocks, platformFiles, type Readable, readableBy, unlessMissing } from "./platform.ts";

interface Handle {
  readonly descriptor: number;
  readonly path: string;
  /** Identifies the file that the path named when it was opened. */
  readonly id: string;
}

const handles: Set<Handle> = new Set();

/** The files that belong to a store that is open, or is being opened. */
const inUse: Set<RawDatabaseFile> = new Set();

/** Loads `node:fs`, which Deno has too, on first use. Most stores never need it. */
const fs = () => process.getBuiltinModule("node:fs");

/** Raw access to a database file that preserves SQLite's POSIX locks. The file is opened on first use. */
export class RawDatabaseFile implements Readable {
  readonly path: string;
  #handle: Handle | undefined;

  /** Create it before the store connects to the file, and release it after that connection is closed. */
  constructor(path: string) {
    this.path = path;
    inUse.add(this);
  }

  read(position: number, length: number): DataView | undefined {
    const descriptor = this.#descriptor();
    return readableBy((bytes, at) => fs().readSync(descriptor, bytes, 0, bytes.length, at)).read(position, length);
  }

  /** The first bytes of the file, or all if it has fewer. */
  head(length: number): Uint8Array {
    const { size } = fs().fstatSync(this.#descriptor());
    return new Uint8Array(this.read(0, Math.min(length, size))?.buffer ?? new ArrayBuffer(0));
  }

  /** Writes without `fsync`. SQLite's next checkpoint syncs the whole file. */
  write(position: number, bytes: Uint8Array): void {
    for (let done = 0; done < bytes.length;) {
      done += fs().writeSync(this.#descriptor(), bytes, done, bytes.length - done, position + done);
    }
  }

  /** Closes the handles, of this and of earlier stores, that can be closed without releasing a lock. */
  release(): void {
    inUse.delete(this);
    if (handles.size === 0) return;
    const usedPaths = new Set(Array.from(inUse, (file) => file.path));
    for (const handle of handles) {
      // Nothing is awaited between the check and the closing, so this thread cannot connect in between.
      if (usedPaths.has(handle.path) || mayHaveLocks(handle)) continue;
      handles.delete(handle);
      fs().closeSync(handle.descriptor);
    }
  }

  #descriptor(): number {
    return (this.#handle ??= handleOf(this.path)).descriptor;
  }
}

function handleOf(path: string): Handle {
  const id = platformFiles().identify(path);
  const handle = handles.values().find((existing) => existing.path === path && existing.id === id) ??
    { descriptor: fs().openSync(path, "r+"), path, id };
  handles.add(handle);
  return handle;
}

/** Whether any connection may hold a lock on the file. The last one to close deletes the WAL, so check for that. */
function mayHaveLocks({ descriptor, path, id }: Handle): boolean {
  if (!hasPosixLocks()) return false;
  const files = platformFiles();
  try {
    const names = fs().fstatSync(descriptor).nlink;
    if (names === 0) return false;
    // Assume locks if the file was hard-linked or renamed: a connection through another name has its WAL elsewhere.
    if (names > 1 || files.identify(path) !== id) return true;
    return unlessMissing(() => files.lstat(`${path}-wal`)) !== undefined;
  } catch {
    // The file was moved, or can no longer be inspected.
    return true;
  }
}
