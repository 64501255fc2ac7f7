/**
 * Backfills index entries under a crash guard, because loading an actor runs the program's migrations and events.
 * @module
 */

import type { CrashGuard } from "../crashes/crash_guard.ts";
import { BACKFILLS_MAX } from "../limits.ts";
import type { EntryErrors, FillWatcher, KindIndexes } from "./kind_indexes.ts";

/** Runs the backfills of one scan in one shard, and ends the scan's crash guard once they have made progress. */
export class GuardedFill implements FillWatcher {
  readonly #indexes: KindIndexes;
  readonly #guard: CrashGuard;
  #storedCount = 0;
  /** The latest backfill of a scan that is suspected of causing crashes. The next backfill waits for it. */
  #previousFill: Promise<unknown> = Promise.resolve();

  constructor(indexes: KindIndexes, guard: CrashGuard) {
    this.#indexes = indexes;
    this.#guard = guard;
  }

  /** Backfills the entries of an actor. A suspect scan does that for one actor at a time. */
  fill(key: string): Promise<EntryErrors> {
    if (!this.#guard.isSuspect) return this.#fill(key);
    const filled = this.#previousFill.then(() => this.#fill(key));
    this.#previousFill = filled;
    return filled;
  }

  /**
   * Called before an actor is loaded. Until the first entry is stored, each loaded actor is named as a possible cause
   * of the crashes. An actor that gets no entry is loaded again at each start, so any of them may be the cause.
   */
  loading(entityId: string): void {
    if (this.#storedCount === 0) this.#guard.resumesWith(`/${entityId}`);
  }

  /**
   * Counts a stored backfill, and ends the crash guard once the scan has made progress. One backfill is normally
   * enough. A suspect scan needs `BACKFILLS_MAX`, because the crashed process may have been loading that many actors
   * concurrently.
   */
  stored(): void {
    this.#storedCount++;
    if (this.#storedCount === (this.#guard.isSuspect ? BACKFILLS_MAX : 1)) this.#guard.end({ hasProgressed: true });
  }

  async #fill(key: string): Promise<EntryErrors> {
    await this.#guard.record();
    if (!this.#indexes.store.shard.isOpen) throw new Error("The shard has closed");
    return await this.#indexes.fill(key, this);
  }
}
