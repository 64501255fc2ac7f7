/**
 * Gives a file its name once it is complete and on the disk.
 * @module
 */

import fs from "node:fs";
import { dirname } from "node:path";
import { codeOf } from "./errors.ts";

/**
 * It is synchronous, so an interruption cannot leave it half done. `checkName` throws if what is at `path` must not be
 * replaced. If it throws, the caller removes `partial`.
 */
export function publishFile(partial: string, path: string, checkName: () => void): void {
  withFile(partial, "r+", fs.fsyncSync);
  try {
    // Unlike a rename, this fails if another process has taken the name meanwhile.
    fs.linkSync(partial, path);
  } catch {
    // The name is taken, or the file system has no links.
    checkName();
    fs.renameSync(partial, path);
  }
  // Before the sync, or a power cut could leave the file with two names.
  fs.rmSync(partial, { force: true });
  try {
    withFile(dirname(path), "r", fs.fsyncSync);
  } catch (error) {
    // Windows and some network file systems cannot sync a folder.
    if (codeOf(error) === "EIO") throw error;
  }
}

/** Opens a file for one call. */
export function withFile<T>(path: string, flags: string, use: (fd: number) => T): T {
  const fd = fs.openSync(path, flags);
  try {
    return use(fd);
  } finally {
    fs.closeSync(fd);
  }
}
