/**
 * Shrinks the file and erases deleted data after a compaction. Both work in small steps, so that commits can run in
 * between.
 * @module
 */

import { warn } from "../../base/log.ts";
import { ADD_CHAIN_LINK } from "./chain.ts";
import { eraseStep } from "./eraser.ts";
import { RESTORE_POINTER_MAP } from "./formats.ts";
import type { RawDatabaseFile } from "./raw_file.ts";
import { withFileErrors } from "./store_error.ts";
import type { SqliteThread } from "./thread.ts";

/** Gives free pages back to the file system, until their number stops falling. */
export async function shrinkFile(thread: SqliteThread, signal: AbortSignal): Promise<void> {
  for (let freeBefore = Infinity;;) {
    signal.throwIfAborted();
    const free = parseInt(await thread.ask("query", "pragma freelist_count"));
    if (free === 0 || free >= freeBefore) return;
    freeBefore = free;
    await thread.ask("run", ["begin immediate", "pragma incremental_vacuum(1000)", ADD_CHAIN_LINK, "commit"]);
  }
}

/** Erases the remains of old rows. Returns whether it got through the whole file. */
export async function eraseFile(thread: SqliteThread, file: RawDatabaseFile, signal: AbortSignal): Promise<boolean> {
  let next: ReturnType<typeof eraseStep> | undefined = 1;
  while (typeof next === "number") {
    signal.throwIfAborted();
    const page: number = next;
    next = await thread.whileFrozen(() => withFileErrors(() => eraseStep(file, page)));
  }
  if (next === "impossible") {
    // Warn, because disabled `auto_vacuum` prevents erasing permanently, unlike a reader that blocks a checkpoint.
    const remedy = `Close the store, and run this with the sqlite3 shell: ${RESTORE_POINTER_MAP}`;
    warn(
      "not-erased",
      file.path,
      `compact() cannot erase deleted data from ${file.path}, because auto_vacuum is off. ${remedy}`,
    );
  }
  if (next !== "done") return false;
  // A commit invalidates the page caches of other connections, and its checkpoint syncs the zeroed bytes to disk.
  await thread.ask("run", [ADD_CHAIN_LINK]);
  return await thread.ask("emptyLog");
}
