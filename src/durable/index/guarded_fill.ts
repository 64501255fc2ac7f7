/**
 * Backfills index entries under a crash guard, because loading an actor runs the program's migrations and events.
 * @module
 */

import type { CrashGuard } from "../host/crash_guard.ts";
import { BACKFILLS_MAX } from "../host/limits.ts";
import type { EntryErrors, FillWatcher, KindIndexes } from "./kind_indexes.ts";

/** The backfills of one scan in one shard. Ends the scan's guard when they have made progress. */
export class GuardedFill implements FillWatcher {
  readonly #indexes: KindIndexes;
  readonly #guard: CrashGuard;
  #storedCount = 0;
  /** The latest backfill of a suspect scan. */
  #previous: Promise<unknown> = Promise.resolve();

  constructor(indexes: KindIndexes, guard: CrashGuard) {
    this.#indexes = indexes;
    this.#guard = guard;
  }

  /** Backfills the entries of an actor. A suspect scan does that for one actor at a time. */
  fill(key: string): Promise<EntryErrors> {
    if (!this.#guard.isSuspect) return this.#fill(key);
    const filled = this.#previous.then(() => this.#fill(key));
    this.#previous = filled;
    return filled;
  }

  /** An actor that gets no entry is loaded at each start, so any actor up to the first entry may cause the crashes. */
  loading(entityId: string): void {
    if (this.#storedCount === 0) this.#guard.resumesWith(`/${entityId}`);
  }

  /** A suspect scan stays guarded until it has passed as many actors as the crashed process was loading at once. */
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
