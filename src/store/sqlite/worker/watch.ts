/**
 * Notices that a file which a connection has open was deleted or replaced. SQLite itself would keep using it, while
 * other connections use the new file of that name.
 * @module
 */

import { dirname } from "node:path";
import { type OpenFile, unlessMissing } from "../platform.ts";
import { files, hasLog } from "./files.ts";
import { nowMs } from "./time.ts";

/** The database, its log and the log's index, as suffixes of the path. */
const SUFFIXES = ["", "-wal", "-shm"] as const;

/** One of the files of a database. */
export type Suffix = typeof SUFFIXES[number];

/** The coarsest resolution of timestamps in file systems. */
const TIMESTAMP_STEP_MS = 2_000;

/**
 * Detects the deletion or replacement of a connection's files. Create it after the connection's first read in WAL mode.
 * It opens only the WAL, on which SQLite holds no locks.
 */
export class FileWatch {
  readonly #path: string;
  readonly #folder: string;
  readonly #folderId: string | undefined;
  readonly #ids: ReadonlyMap<Suffix, string | undefined>;
  readonly #log: OpenFile | undefined;
  /** The folder's last mtime, when it was first seen, and whether it is old enough that any change would alter it. */
  #folderChange = { changedAt: NaN, seenAt: 0, isSettled: false };

  /** Records the identities of the files now at `path`, which are assumed to be the connection's. */
  constructor(path: string) {
    this.#path = path;
    this.#folder = dirname(path);
    this.#folderId = this.#inspectFolder(files.identify);
    this.#ids = new Map(SUFFIXES.map((suffix) => [suffix, this.#idOf(suffix)]));
    this.#log = unlessMissing(() => files.open(`${path}-wal`, "read"));
  }

  /**
   * The suffix of the first of the connection's files that was deleted, renamed or replaced. Undefined if there is
   * none, or if the whole folder was moved.
   */
  findLost(): Suffix | undefined {
    const lost = SUFFIXES.find((suffix) => !this.#isAtPath(suffix));
    return lost === undefined || this.hasMoved() ? undefined : lost;
  }

  /** Whether the whole folder was moved, which keeps the files together. */
  hasMoved(): boolean {
    return this.#inspectFolder(files.identify) !== this.#folderId && !this.isLogDeleted();
  }

  /** Whether nothing is at the path of the database. */
  isPathFree(): boolean {
    return this.#idOf("") === undefined;
  }

  /** Whether the connection's WAL file has been unlinked. */
  isLogDeleted(): boolean {
    return this.#log?.isDeleted() ?? true;
  }

  /** Whether the WAL was replaced by a new file, to which another connection has written. */
  hasRivalLog(): boolean {
    return !this.#isAtPath("-wal") && hasLog(this.#path);
  }

  /**
   * Whether `findLost` is worth calling; cheap enough for every commit. On Linux a `stat` of the log makes the next
   * commit a quarter slower, so that is skipped while the folder shows no change.
   */
  mayHaveLost(): boolean {
    const changedAt = this.#inspectFolder(files.lstat)?.changedAt ?? NaN;
    if (changedAt !== this.#folderChange.changedAt) {
      this.#folderChange = { changedAt, seenAt: nowMs(), isSettled: false };
      return true;
    }
    if (this.#folderChange.isSettled) return false;
    this.#folderChange.isSettled = nowMs() - this.#folderChange.seenAt > TIMESTAMP_STEP_MS;
    return this.isLogDeleted();
  }

  close(): void {
    this.#log?.close();
  }

  #isAtPath(suffix: Suffix): boolean {
    const id = this.#idOf(suffix);
    return id !== undefined && id === this.#ids.get(suffix);
  }

  #idOf(suffix: Suffix): string | undefined {
    try {
      return unlessMissing(() => files.identify(this.#path + suffix));
    } catch (error) {
      // SQLite needs no Deno permission for the `-shm` file, so the application may not have granted one.
      if ((error as Error).name === "NotCapable") return "unknown";
      throw error;
    }
  }

  /** Calls `inspect` on the database's folder. Returns undefined if the folder is gone or access is denied. */
  #inspectFolder<T>(inspect: (path: string) => T): T | undefined {
    try {
      return inspect(this.#folder);
    } catch {
      return undefined;
    }
  }
}
