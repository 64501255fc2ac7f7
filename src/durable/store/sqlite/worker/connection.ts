/**
 * A connection that writes only while its files are the ones that other connections would find.
 *
 * An operator can delete them. So can SQLite in another process: if code in this process reads the database as a plain
 * file, POSIX releases SQLite's locks, and the other process takes itself for the last user and removes the log.
 * @module
 */

import { DatabaseSync } from "node:sqlite";
import type { Setup } from "../requests.ts";
import { hasCode, SQLITE_BUSY, SQLITE_IOERR } from "../result_codes.ts";
import { fileError, hasLog, infoOf } from "./files.ts";
import { PreparedStatements } from "./prepared.ts";
import { nowMs, repeat } from "./time.ts";
import { FileWatch, type Suffix } from "./watch.ts";

/** How long a transaction of another program is waited for. */
const BUSY_MS = 5_000;
/** How long other connections are given to close, when this one needs the file to itself. */
const ALONE_MS = 300;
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
  /** `"lost"`: the log or its index is gone. `"saved"`: its commits are in the file, but no new log can start yet. */
  #log: "in-place" | "lost" | "saved" = "in-place";
  /** Why nothing can be read or written any more. */
  #stopped: Error | undefined;

  /** Connects. A reader only makes backups and exports, and is not watched. */
  constructor(path: string, isReader: boolean) {
    this.#path = path;
    this.#database = new DatabaseSync(path, { readOnly: isReader, timeout: BUSY_MS });
  }

  /** It is replaced when a new log starts, so do not keep it. */
  get database(): DatabaseSync {
    return this.#database;
  }

  /** The statements of `prepare`. Throws if the connection has stopped. */
  get statements(): PreparedStatements {
    if (this.#stopped !== undefined) throw this.#stopped;
    return this.#statements!;
  }

  /** Runs statements, not with `exec`, whose errors have no code. A transaction that fails is rolled back. */
  run(texts: readonly string[]): void {
    try {
      for (const sql of texts) this.#database.prepare(sql).all();
    } catch (error) {
      if (this.#database.isTransaction) this.#database.prepare("rollback").all();
      throw error;
    }
  }

  /** Throws if the file has hard links and is in use. Each name has its own log and lock file, so none must be. */
  checkOtherNames(): void {
    const names = infoOf(this.#path)?.names ?? 1;
    if (names === 1 || this.#isAlone(ALONE_MS)) return;
    const cause = `the file has ${names} hard links and is in use, and two names would not share one log`;
    throw fileError("Locked", `${cause}; close the other connections, or use a symbolic link or a copy`);
  }

  /** Applies the settings to a file in WAL mode, and starts to watch it. */
  prepare(setup: Setup): void {
    this.#setup = setup;
    // The transaction creates the log.
    this.run([...setup.settings, "begin immediate", "commit"]);
    this.#statements = new PreparedStatements(this.#database, setup.statements);
    this.#watch = new FileWatch(this.#path);
    // The connections of a process share one index, so a new one inherits an index that was deleted.
    if (this.#watch.findLost() !== undefined) throw this.#lostLogError("-shm");
    this.#endIdleChecks ??= repeat(() => this.#checkIdle(), IDLE_CHECK_INTERVAL_MS);
  }

  /** Moves the log into the file and truncates it. Returns false if a reader still needs it after `waitMs`. */
  emptyLog(waitMs = 0): boolean {
    const checkpoint = this.#database.prepare("pragma wal_checkpoint(truncate)");
    return this.#waitingAtMost(waitMs, () => checkpoint.get()!["busy"] === 0);
  }

  /** See `Requests.freeze`. */
  freeze(): boolean {
    this.checkPath();
    if (!this.emptyLog()) return false;
    this.run(["begin immediate"]);
    // Another program may have written since the log was emptied.
    const isEmpty = !hasLog(this.#path);
    if (!isEmpty) this.run(["rollback"]);
    return isEmpty;
  }

  /** See `Requests.thaw`. */
  thaw(): void {
    // SQLite would write the erased bytes back from its cache.
    this.run(["rollback", "pragma shrink_memory"]);
  }

  /** Throws unless the files are in place. A lost log is replaced by a new one, if that is safe. */
  checkFiles(waitMs: number = BUSY_MS): void {
    if (this.#stopped !== undefined) throw this.#stopped;
    const watch = this.#watch!;
    const lost = watch.findLost();
    if (lost === "") this.#stopWithoutFile();
    if (lost === undefined && this.#log === "in-place") return;
    // Only the first attempt waits, so that later writes fail quickly.
    const isFirstAttempt = this.#log === "in-place";
    this.#log = "lost";
    this.#checkNoRivalLog();
    // This connection still has the old log open, so no commit is lost.
    if (this.emptyLog(isFirstAttempt ? waitMs : 0)) this.#log = "saved";
    // A connection that stays open would keep the old index, and share no locks with those that come later.
    if (this.#log !== "saved" || !this.#isAlone(isFirstAttempt ? ALONE_MS : 0)) {
      throw this.#lostLogError(lost ?? "-wal");
    }
    this.#checkNoRivalLog();
    this.#reconnect();
  }

  /** Throws unless the path leads to this connection's files. Call it before they are opened once more. */
  checkPath(): void {
    if (this.#watch === undefined && this.#stopped === undefined) return;
    this.checkFiles();
    if (this.#watch!.hasMoved()) throw fileError("Unusable", "its folder was moved; open the store at its new path");
  }

  /** Call it before a write. */
  checkBeforeWrite(): void {
    const now = nowMs();
    if (this.#log === "in-place" && now - this.#checkedAt < CHECK_INTERVAL_MS) return;
    this.#checkedAt = now;
    this.checkFiles();
  }

  /** Call it after a commit, and before that is confirmed. Throws unless the commit will be found again. */
  checkAfterCommit(): void {
    const watch = this.#watch!;
    if (!watch.mayHaveLost()) return;
    try {
      this.checkFiles();
    } catch (error) {
      if (this.#stopped === undefined && this.#log === "saved") return;
      const isCommitGone = this.#stopped !== undefined && this.#watch === watch && watch.isLogDeleted();
      if (isCommitGone) throw error;
      // This code tells the engine that the outcome is unknown.
      throw Object.assign(fileError("Damaged", (error as Error).message), { errcode: SQLITE_IOERR });
    }
  }

  /** Closes the connection. Throws afterwards if confirmed commits were left in a deleted log. */
  close(): void {
    this.#endIdleChecks?.();
    this.#checkIdle();
    const isUnsaved = this.#stopped === undefined && this.#log === "lost" && this.#watch!.isLogDeleted();
    const reader = this.#stopped === undefined ? undefined : this.#tryReader();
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
      // The next write finds the same, and reports it.
    }
  }

  #stopWithoutFile(): never {
    const watch = this.#watch!;
    this.#stopped = fileError("Damaged", "the file was deleted or replaced while it was open");
    // A file that was renamed has left its log behind, and would lack the latest commits.
    if (watch.isPathFree() && !watch.isLogDeleted()) this.emptyLog();
    throw this.#stopped;
  }

  #checkNoRivalLog(): void {
    if (!this.#watch!.hasRivalLog()) return;
    const cause = `${this.#path}-wal was replaced while the store was open, so its latest changes may be lost`;
    throw this.#stopped = fileError("Damaged", `${cause}; stop the programs that use the file, and open it again`);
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
      this.#log = "in-place";
    } catch (error) {
      throw this.#stopped = error as Error;
    }
  }

  /** Whether no other connection has the file open, in this process or another one, by whatever name. */
  #isAlone(waitMs: number): boolean {
    // After a read in the normal mode, SQLite can give the exclusive lock back. It does so at the next read.
    const read = "select count(*) from sqlite_schema";
    this.run([read, "pragma locking_mode = exclusive"]);
    try {
      this.#waitingAtMost(waitMs, () => this.run(["begin exclusive", "rollback"]));
      return true;
    } catch (error) {
      if (hasCode(error, SQLITE_BUSY)) return false;
      throw error;
    } finally {
      this.run(["pragma locking_mode = normal", read]);
    }
  }

  /**
   * The last connection to close moves its log into the file and deletes the log of that name. A stopped one must do
   * neither, so a reader, which cannot, stays open until it has closed.
   */
  #tryReader(): DatabaseSync | undefined {
    let reader: DatabaseSync | undefined;
    try {
      // If the file itself is no longer in place, SQLite leaves the log alone anyway.
      if (this.#watch?.findLost() === "") return undefined;
      reader = new DatabaseSync(this.#path, { readOnly: true });
      reader.prepare("pragma user_version").all();
    } catch {
      // The reader has its lock even if the log cannot be read.
    }
    return reader;
  }

  #waitingAtMost<T>(waitMs: number, act: () => T): T {
    this.run([`pragma busy_timeout = ${waitMs}`]);
    try {
      return act();
    } finally {
      this.run([`pragma busy_timeout = ${BUSY_MS}`]);
    }
  }
}
