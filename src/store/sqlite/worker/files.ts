/**
 * File system helpers for the SQLite worker thread.
 * @module
 */

import { basename, dirname, isAbsolute, join } from "node:path";
import { isForeignLog } from "../chain.ts";
import { type FileInfo, type Files, platformFiles, type Readable, unlessMissing } from "../platform.ts";
import type { LogRequest } from "../requests.ts";

/** This runtime's file operations. */
export const files: Files = platformFiles();

/** An error whose name `store_error.ts` translates into a reason. */
export function fileError(name: "AlreadyExists" | "Damaged" | "Locked" | "Unusable", message: string): Error {
  return Object.assign(new Error(message), { name });
}

/** Returns a path's metadata without following symbolic links, or undefined if the path does not exist. */
export function infoOf(path: string): FileInfo | undefined {
  return unlessMissing(() => files.lstat(path));
}

/** Removes a file if it exists. */
export function remove(path: string): void {
  if (infoOf(path) !== undefined) files.remove(path);
}

/** Resolves links, so that all names of a file share one lock and one log. Creates the folder if it is missing. */
export function fullNameOf(path: string): string {
  const existing = unlessMissing(() => files.realPath(path));
  if (existing !== undefined) return existing;
  const folder = dirname(path);
  if (infoOf(path) === undefined) {
    files.makeFolders(folder);
    return join(files.realPath(folder), basename(path));
  }
  const link = files.readLink(path);
  // `join` would cancel a ".." against the name before it, which may be a link too.
  const target = isAbsolute(link) ? link : `${files.realPath(folder)}/${link}`;
  // Do not create the link target's folder: it may be an unmounted volume, and would get a new, empty store.
  if (infoOf(dirname(target)) !== undefined) return fullNameOf(target);
  throw fileError("Unusable", `it is a link to ${link}, whose folder does not exist`);
}

/** Whether the database at `path` has a non-empty WAL. */
export function hasLog(path: string): boolean {
  return readLog(path, (log) => log.read(0, 1) !== undefined) ?? false;
}

/** Calls `read` on the WAL, if there is one. SQLite holds no locks on that file, so closing it is safe. */
function readLog<T>(path: string, read: (log: Readable) => T): T | undefined {
  const log = unlessMissing(() => files.open(`${path}-wal`, "read"));
  try {
    return log && read(log);
  } finally {
    log?.close();
  }
}

/** Throws if the WAL beside the database belongs to a different database. Call it before SQLite opens the file. */
export function checkLog({ path, head }: LogRequest): void {
  if (!readLog(path, (log) => isForeignLog(log, head))) return;
  const cause =
    `${path}-wal belongs to another copy of this file, as when a backup is copied over a store that crashed`;
  throw fileError("Damaged", `${cause}; delete that log to use the file as it is`);
}
