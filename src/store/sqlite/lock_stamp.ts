/**
 * Detects that another process has opened the database despite the lock, which happens if the lock file was deleted or
 * the lock was released by accident.
 *
 * A process that takes the lock updates the lock file's modification time (the _stamp_), and waits `STAMP_VALID_MS`.
 * The previous owner replies from memory only if it saw its own stamp within that time, so no reply is stale.
 * @module
 */

import { type Files, platformFiles } from "./platform.ts";

/** How long a check of the lock file is cached. A check takes a few µs, too slow to repeat for every message. */
export const STAMP_VALID_MS = 1;

/** Returns the identity and modification time of the lock file for `path`, or "" if they cannot be read. */
export function stampOf(files: Files, path: string): string {
  try {
    return `${files.identify(`${path}-lock`)} ${files.lstat(`${path}-lock`).changedAt}`;
  } catch {
    return "";
  }
}

/** Detects that another process has opened the store, by checking whether the lock file has changed. */
export class StampWatch {
  readonly #files: Files = platformFiles();
  readonly #path: string;
  readonly #stamp: string;
  #checkedAt = -Infinity;
  #hasChanged = false;

  constructor(path: string, stamp: string) {
    this.#path = path;
    this.#stamp = stamp;
  }

  /** Whether another process may have taken the lock. Once it is true, it stays so. */
  hasChanged(): boolean {
    if (this.#hasChanged) return true;
    // deno-lint-ignore cinema/pure-core -- The other process waits in real time, whatever clock this one has.
    const now = performance.now();
    if (now - this.#checkedAt < STAMP_VALID_MS) return false;
    this.#checkedAt = now;
    return this.#hasChanged = stampOf(this.#files, this.#path) !== this.#stamp;
  }
}
