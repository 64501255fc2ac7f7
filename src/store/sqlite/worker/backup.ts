/**
 * Copies a store into a new file.
 * @module
 */

import { dirname } from "node:path";
import { backup, DatabaseSync } from "node:sqlite";
import { NEW_CHAIN } from "../chain.ts";
import type { CopyRequest } from "../requests.ts";
import { fileError, files, fullNameOf, infoOf, remove } from "./files.ts";
import { tryLock } from "./lock.ts";

/** Copies the database as it is now. `onProgress` receives the number of pages so far. */
export async function copyDatabase(
  database: DatabaseSync,
  { path, stop }: CopyRequest,
  onProgress: (pages: number) => void,
): Promise<void> {
  // Without a transaction the copy would start over with each commit.
  for (const sql of ["begin", "select * from shard"]) database.prepare(sql).all();
  const target = fullNameOf(path);
  checkTargetAbsent(target);
  const partialPath = `${target}-part`;
  // The lock distinguishes a backup in progress from the remains of one whose process was killed.
  const lock = await tryLock(`${partialPath}-lock`);
  if (lock === undefined) throw fileError("AlreadyExists", "another backup is being written to it");
  try {
    checkTargetAbsent(target);
    removeDatabase(partialPath);
    await backup(database, partialPath, {
      rate: 100,
      progress({ totalPages, remainingPages }) {
        if (Atomics.load(stop, 0) !== 0) throw new Error("The backup was aborted");
        onProgress(totalPages - remainingPages);
      },
    });
    startChain(partialPath);
    // Renamed last, so that a partial copy never has the final name.
    files.rename(partialPath, target);
    syncFolderOf(target);
  } finally {
    removeDatabase(partialPath);
    await lock.release();
    remove(`${partialPath}-lock`);
  }
}

function checkTargetAbsent(path: string): void {
  const info = infoOf(path);
  if (info === undefined) return;
  const why = info.isFolder ? "it is a folder; add the name of a file" : "the file already exists; choose a new name";
  throw fileError("AlreadyExists", why);
}

function startChain(path: string): void {
  const copy = new DatabaseSync(path);
  try {
    // Closing would checkpoint too, but would not report a failure.
    for (const sql of [NEW_CHAIN, "pragma wal_checkpoint(truncate)"]) copy.prepare(sql).all();
  } finally {
    copy.close();
  }
}

/** Syncs a file's folder. Otherwise a power cut could undo the rename of a backup that was reported as complete. */
function syncFolderOf(path: string): void {
  try {
    const folder = files.open(dirname(path), "read");
    try {
      folder.sync();
    } finally {
      folder.close();
    }
  } catch {
    // Windows and some file systems cannot sync a folder. SQLite ignores that too.
  }
}

function removeDatabase(path: string): void {
  for (const suffix of ["", "-journal", "-wal", "-shm"]) remove(path + suffix);
}
