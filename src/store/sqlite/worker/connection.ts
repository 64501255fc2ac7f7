/**
 * A SQLite connection that writes only while its database, WAL and WAL index are still at their paths.
 *
 * An operator can delete these files. So can SQLite in another process: if this process reads the database as a plain
 * file, POSIX releases SQLite's locks, and the other process assumes that it is the last user and deletes the WAL.
 * @module
 */

import { DatabaseSync } from "node:sqlite";
import type { Setup } from "../requests.ts";
import { hasCode, SQLITE_BUSY, SQLITE_IOERR } from "../result_codes.ts";
import { fileError, hasLog, infoOf } from "./files.ts";
import { PreparedStatements } from "./prepared.ts";
import { nowMs, repeat } from "./time.ts";
import { FileWatch, type Suffix } from "./watch.ts";

/** The busy timeout: how long to wait for another program's transaction. */
const BUSY_MS = 5_000;
/** How long to wait for other connections to close when this one needs exclusive access. */
const EXCLUSIVE_WAIT_MS = 300;
/** The minimum time between two checks of the files before writes. A check takes longer than a statement. */
const CHECK_INTERVAL_MS = 50;
/** The time between two checks of the files while nothing is written. */
const IDLE_CHECK_INTERVAL_MS = 500;

/** The thread's connection to a file. */
export class FileConnection {
  readonly #path: string;
  #database: DatabaseSync;
  #setup: Setup | undefined;
  #statements: PreparedStatements | undefined;
  #watch: FileWatch | undefined;
  #endIdleChecks: (() => void) | undefined;
  #checkedAt = -Infinity;
  /** `"lost"`: the WAL or its index is gone. `"saved"`: it was checkpointed, but no new WAL can be started yet. */
  #walStatus: "in-place" | "lost" | "saved" = "in-place";
  /** The fatal error after which the connection rejects all reads and writes. */
  #fatalError: Error | undefined;

  /** Opens the database. A read-only connection serves only backups and exports, and its files are not watched. */
  constructor(path: string, isReader: boolean) {
    this.#path = path;
    this.#database = new DatabaseSync(path, { readOnly: isReader, timeout: BUSY_MS });
  }

  /** The underlying connection. Do not cache it, because recovery from a lost WAL replaces it. */
  get database(): DatabaseSync {
    return this.#database;
  }

  /** The statements registered with `prepare`. Throws after a fatal error. */
  get statements(): PreparedStatements {
    if (this.#fatalError !== undefined) throw this.#fatalError;
    return this.#statements!;
  }

  /** Runs statements, and rolls back on failure. Avoids `exec`, whose errors have no result code. */
  run(texts: readonly string[]): void {
    try {
      for (const sql of texts) this.#database.prepare(sql).all();
    } catch (error) {
      if (this.#database.isTransaction) this.#database.prepare("rollback").all();
      throw error;
    }
  }

  /** Throws if the file has hard links and another connection, because each name gets its own WAL and lock file. */
  checkHardLinks(): void {
    const names = infoOf(this.#path)?.names ?? 1;
    if (names === 1 || this.#isOnlyConnection(EXCLUSIVE_WAIT_MS)) return;
    const cause = `the file has ${names} hard links and is in use, and two names would not share one log`;
    throw fileError("Locked", `${cause}; close the other connections, or use a symbolic link or a copy`);
  }

  /** Applies the settings to a file in WAL mode, and starts to watch it. */
  prepare(setup: Setup): void {
    this.#setup = setup;
    // The empty transaction makes SQLite create the WAL file.
    this.run([...setup.settings, "begin immediate", "commit"]);
    this.#statements = new PreparedStatements(this.#database, setup.statements);
    this.#watch = new FileWatch(this.#path);
    // Connections in one process share the WAL index (`-shm`), so a new connection can inherit a deleted one.
    if (this.#watch.findLost() !== undefined) throw this.#lostLogError("-shm");
    this.#endIdleChecks ??= repeat(() => this.#checkIdle(), IDLE_CHECK_INTERVAL_MS);
  }

  /** Checkpoints and truncates the WAL. Returns false if a reader still blocks that after `waitMs`. */
  emptyLog(waitMs = 0): boolean {
    const checkpoint = this.#database.prepare("pragma wal_checkpoint(truncate)");
    return this.#withBusyTimeout(waitMs, () => checkpoint.get()!["busy"] === 0);
  }

  /** Empties the WAL, and holds the write lock until `thaw`. Returns false if the WAL cannot be emptied. */
  freeze(): boolean {
    this.checkPath();
    if (!this.emptyLog()) return false;
    this.run(["begin immediate"]);
    // Another program may have written since the log was emptied.
    const isEmpty = !hasLog(this.#path);
    if (!isEmpty) this.run(["rollback"]);
    return isEmpty;
  }

  /** Releases the write lock taken by `freeze`. */
  thaw(): void {
    // Drop the page cache, or SQLite would write the erased bytes back from it.
    this.run(["rollback", "pragma shrink_memory"]);
  }

  /** Throws unless the database files are still at their paths. Replaces a deleted WAL, if that is safe. */
  checkFiles(waitMs: number = BUSY_MS): void {
    if (this.#fatalError !== undefined) throw this.#fatalError;
    const watch = this.#watch!;
    const lost = watch.findLost();
    if (lost === "") this.#failForMissingFile();
    if (lost === undefined && this.#walStatus === "in-place") return;
    // Only the first attempt to replace a lost WAL waits for other connections, so that later writes fail quickly.
    const isFirstAttempt = this.#walStatus === "in-place";
    this.#walStatus = "lost";
    this.#checkNoReplacementWal();
    // This connection still has the old WAL open, so a checkpoint saves all its commits.
    if (this.emptyLog(isFirstAttempt ? waitMs : 0)) this.#walStatus = "saved";
    // Reconnect only if no other connection is open. Such a connection would keep the old WAL index, and share no locks
    // with new ones.
    if (this.#walStatus !== "saved" || !this.#isOnlyConnection(isFirstAttempt ? EXCLUSIVE_WAIT_MS : 0)) {
      throw this.#lostLogError(lost ?? "-wal");
    }
    this.#checkNoReplacementWal();
    this.#reconnect();
  }

  /** Throws unless the path still leads to this connection's files. Call it before opening them again by name. */
  checkPath(): void {
    if (this.#watch === undefined && this.#fatalError === undefined) return;
    this.checkFiles();
    if (this.#watch!.hasMoved()) throw fileError("Unusable", "its folder was moved; open the store at its new path");
  }

  /** Runs `checkFiles`, at most once per `CHECK_INTERVAL_MS` while the WAL is intact. */
  checkBeforeWrite(): void {
    const now = nowMs();
    if (this.#walStatus === "in-place" && now - this.#checkedAt < CHECK_INTERVAL_MS) return;
    this.#checkedAt = now;
    this.checkFiles();
  }

  /** Throws if a commit may not be durable because files were deleted. Call it before acknowledging the commit. */
  checkAfterCommit(): void {
    const watch = this.#watch!;
    if (!watch.mayHaveLost()) return;
    try {
      this.checkFiles();
    } catch (error) {
      if (this.#fatalError === undefined && this.#walStatus === "saved") return;
      const isCommitGone = this.#fatalError !== undefined && this.#watch === watch && watch.isLogDeleted();
      if (isCommitGone) throw error;
      // `SQLITE_IOERR` tells the engine that the commit's outcome is unknown.
      throw Object.assign(fileError("Damaged", (error as Error).message), { errcode: SQLITE_IOERR });
    }
  }

  /** Closes the connection. Throws afterwards if confirmed commits were left in a deleted log. */
  close(): void {
    this.#endIdleChecks?.();
    this.#checkIdle();
    const isUnsaved = this.#fatalError === undefined && this.#walStatus === "lost" && this.#watch!.isLogDeleted();
    const reader = this.#fatalError === undefined ? undefined : this.#tryOpenReadOnly();
    try {
      if (this.#database.isOpen) this.#database.close();
    } finally {
      reader?.close();
      this.#watch?.close();
    }
    if (isUnsaved) {
      const cause =
        `${this.#path}-wal was deleted, and another connection's open transaction keeps it from being saved`;
      throw fileError("Damaged", `${cause}, so the latest changes may be lost`);
    }
  }

  #checkIdle(): void {
    if (this.#watch === undefined || !this.#database.isOpen || this.#database.isTransaction) return;
    try {
      this.checkFiles(0);
    } catch {
      // Ignore the error: the next write detects the same problem and reports it.
    }
  }

  #failForMissingFile(): never {
    const watch = this.#watch!;
    this.#fatalError = fileError("Damaged", "the file was deleted or replaced while it was open");
    // If the database was renamed without its WAL, checkpoint so that it gets the latest commits.
    if (watch.isPathFree() && !watch.isLogDeleted()) this.emptyLog();
    throw this.#fatalError;
  }

  #checkNoReplacementWal(): void {
    if (!this.#watch!.hasRivalLog()) return;
    const cause = `${this.#path}-wal was replaced while the store was open, so its latest changes may be lost`;
    throw this.#fatalError = fileError("Damaged", `${cause}; stop the programs that use the file, and open it again`);
  }

  #lostLogError(suffix: Suffix): Error {
    const cause = `${this.#path}${suffix} was deleted or replaced while the file was open`;
    const remedy = "close all other connections to the file, including those of this process, and end its exports";
    return fileError("Locked", `${cause}; ${remedy}`);
  }

  #reconnect(): void {
    try {
      this.#watch!.close();
      this.#watch = undefined;
      this.#database.close();
      this.#database = new DatabaseSync(this.#path, { timeout: BUSY_MS });
      this.prepare(this.#setup!);
      this.#walStatus = "in-place";
    } catch (error) {
      throw this.#fatalError = error as Error;
    }
  }

  /** Whether no other connection has the file open, in this process or another one, by whatever name. */
  #isOnlyConnection(waitMs: number): boolean {
    // Read in normal locking mode first, so that SQLite can release the exclusive lock, which it does at the next read.
    const read = "select count(*) from sqlite_schema";
    this.run([read, "pragma locking_mode = exclusive"]);
    try {
      this.#withBusyTimeout(waitMs, () => this.run(["begin exclusive", "rollback"]));
      return true;
    } catch (error) {
      if (hasCode(error, SQLITE_BUSY)) return false;
      throw error;
    } finally {
      this.run(["pragma locking_mode = normal", read]);
    }
  }

  /**
   * Opens a read-only connection to outlive this one. The last connection to close checkpoints and deletes the WAL at
   * its path. After a fatal error neither must happen, and a read-only connection can do neither.
   */
  #tryOpenReadOnly(): DatabaseSync | undefined {
    let reader: DatabaseSync | undefined;
    try {
      // If the file itself is no longer in place, SQLite leaves the log alone anyway.
      if (this.#watch?.findLost() === "") return undefined;
      reader = new DatabaseSync(this.#path, { readOnly: true });
      reader.prepare("pragma user_version").all();
    } catch {
      // Ignore the error: the read-only connection holds its file lock even if it cannot read the WAL.
    }
    return reader;
  }

  #withBusyTimeout<T>(waitMs: number, act: () => T): T {
    this.run([`pragma busy_timeout = ${waitMs}`]);
    try {
      return act();
    } finally {
      this.run([`pragma busy_timeout = ${BUSY_MS}`]);
    }
  }
}
