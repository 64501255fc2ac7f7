/**
 * How a store notices that another process has opened its file in spite of the lock, which happens if the lock file was
 * deleted or the lock was released by accident.
 *
 * Whoever takes the lock stamps the lock file by changing it, and waits for `STAMP_VALID_MS` before it continues. The
 * earlier owner answers from memory only if it has seen its own stamp within that time, so it gives no stale answer.
 * @module
 */

import { type Files, platformFiles } from "./platform.ts";

/** How long a check of the stamp stays valid. A check takes a few µs, which is too slow to repeat for every message. */
export const STAMP_VALID_MS = 1;

/** The stamp on the lock of the store at `path`; empty if the lock file cannot be found. */
export function stampOf(files: Files, path: string): string {
  try {
    return `${files.identify(`${path}-lock`)} ${files.lstat(`${path}-lock`).changedAt}`;
  } catch {
    return "";
  }
}

/**
 * Notices that another process has opened the store, by watching the stamp that this process has put on the lock file.
 */
export class StampWatch {
  readonly #files: Files = platformFiles();
  readonly #path: string;
  readonly #stamp: string;
  #lookedAt = -Infinity;
  #hasChanged = false;

  /** Watches the lock of the store at `path`. */
  constructor(path: string, stamp: string) {
    this.#path = path;
    this.#stamp = stamp;
  }

  /** Whether another process may have taken the lock. Once it is true, it stays so. */
  hasChanged(): boolean {
    if (this.#hasChanged) return true;
    // deno-lint-ignore cinema/pure-core -- The other process waits in real time, whatever clock this one has.
    const now = performance.now();
    if (now - this.#lookedAt < STAMP_VALID_MS) return false;
    this.#lookedAt = now;
    return this.#hasChanged = stampOf(this.#files, this.#path) !== this.#stamp;
  }
}
