/**
 * The files of a store, as the thread finds, locks and removes them.
 * @module
 */

import { DatabaseSync } from "node:sqlite";
import { isForeignLog } from "../chain.ts";
import { type FileInfo, type Files, platformFiles, tryLock } from "../platform.ts";

/** This runtime's file operations. */
export const files: Files = platformFiles();

/** An error whose name `store_error.ts` translates into a reason. */
export function fileError(name: "AlreadyExists" | "Damaged" | "Unusable", message: string): Error {
  return Object.assign(new Error(message), { name });
}

/** Undefined if there is nothing at the path. A symbolic link is not followed. */
export function infoOf(path: string): FileInfo | undefined {
  try {
    return files.lstat(path);
  } catch (error) {
    if ((error as { code?: string }).code === "ENOENT") return undefined;
    throw error;
  }
}

/** Removes a file if it exists. */
export function remove(path: string): void {
  if (infoOf(path) !== undefined) files.remove(path);
}

/** Locks a file, and returns the function that unlocks it; undefined if it is locked already. */
export function lockFile(path: string): (() => void) | undefined {
  // SQLite would not say why it cannot create the file. Touching an existing file would release its lock.
  if (infoOf(path) === undefined) files.touch(path);
  return tryLock(path, DatabaseSync);
}

/** Resolves links, so that all names of a file share one lock and one log. Creates the folder if it is missing. */
export function fullNameOf(path: string): string {
  try {
    return files.realPath(path);
  } catch (error) {
    if ((error as { code?: string }).code !== "ENOENT") throw error;
  }
  const [folder, name] = split(path);
  if (infoOf(path) === undefined) {
    files.makeFolders(folder);
    return `${files.realPath(folder).replace(/[/\\]$/, "")}/${name}`;
  }
  const link = files.readLink(path);
  const target = /^([/\\]|[a-z]:)/i.test(link) ? link : `${files.realPath(folder)}/${link}`;
  // Making the folder would put a new store where a volume should have been mounted.
  if (infoOf(split(target)[0]) !== undefined) return fullNameOf(target);
  throw fileError("Unusable", `it is a link to ${link}, whose folder does not exist`);
}

function split(path: string): readonly [folder: string, name: string] {
  const [, folder = ".", name] = /^(?:(.*)[/\\])?([^/\\]*)$/s.exec(path)!;
  return [folder || "/", name!];
}

/** Throws unless the path is free, or is a file that has no other name. */
export function checkFile(path: string): void {
  const info = infoOf(path);
  if (info?.isFolder) throw fileError("Unusable", "it is a folder; add the name of a file");
  if (info === undefined || info.names <= 1) return;
  const why = `the file has ${info.names} hard links, which share neither its lock nor its log`;
  throw fileError("Unusable", `${why}; use a symbolic link or a copy`);
}

/** Throws if SQLite would apply a log to the file that belongs to another. Call it before the file is opened. */
export function checkLogBelongs(path: string): void {
  if (infoOf(path) === undefined || infoOf(`${path}-wal`) === undefined) return;
  const [file, log] = [files.open(path, "read"), files.open(`${path}-wal`, "read")];
  try {
    if (!isForeignLog(log, file)) return;
  } finally {
    file.close();
    log.close();
  }
  const cause =
    `${path}-wal belongs to another copy of this file, as when a backup is copied over a store that crashed`;
  throw fileError("Damaged", `${cause}; delete that log to use the file as it is`);
}
