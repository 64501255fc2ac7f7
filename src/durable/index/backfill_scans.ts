/**
 * Visits all stored actors or workflows of a kind, to fill an index.
 * @module
 */

import { BACKFILLS_MAX } from "../limits.ts";
import type { Shard } from "../shard/shard.ts";

/** Reads the page of keys that follows `after`, across all shards. `next` is undefined on the last page. */
type ReadKeys = (
  shard: Shard,
  after: string | undefined,
) => Promise<{ readonly keys: readonly string[]; readonly next: string | undefined }>;

/** A shard that takes part in a shared scan of its kind's keys. */
interface ScanningShard extends PromiseWithResolvers<void> {
  readonly shard: Shard;
  readonly visit: (key: string) => Promise<void>;
}

/**
 * Scans the keys of one kind for the shards that fill an index. The store lists keys by kind, not by shard, so one pass
 * serves all shards that are waiting when it begins.
 */
export class BackfillScans {
  readonly #readKeys: ReadKeys;
  #waiting: ScanningShard[] = [];
  #isRunning = false;

  constructor(readKeys: ReadKeys) {
    this.#readKeys = readKeys;
  }

  /** Resolves when each key of the shard was visited. Rejects if the store or a visit fails. */
  join(shard: Shard, visit: ScanningShard["visit"]): Promise<void> {
    const scanning = { ...Promise.withResolvers<void>(), shard, visit };
    this.#waiting.push(scanning);
    if (!this.#isRunning) this.#startNextScan();
    return scanning.promise;
  }

  #startNextScan(): void {
    const shards = this.#waiting.splice(0);
    this.#isRunning = shards.length > 0;
    if (!this.#isRunning) return;
    this.#scanOnce(new Set(shards)).then(
      () => shards.forEach(({ resolve }) => resolve()),
      (error) => shards.forEach(({ reject }) => reject(error)),
    ).then(() => this.#startNextScan());
  }

  /** Scans all keys once for the given shards. A shard whose `visit` fails is removed from the set. */
  async #scanOnce(shards: Set<ScanningShard>): Promise<void> {
    let after: string | undefined;
    do {
      const open = shards.values().find(({ shard }) => shard.isOpen);
      if (open === undefined) throw new Error("The shards are closed");
      const page = await this.#readKeys(open.shard, after);
      const keys = page.keys.values();
      await Promise.all(Array.from({ length: BACKFILLS_MAX }, async () => {
        for (const key of keys) await this.#visit(key, shards);
      }));
      after = page.next;
    } while (after !== undefined);
  }

  async #visit(key: string, shards: Set<ScanningShard>): Promise<void> {
    for (const scanning of shards) {
      if (!scanning.shard.owns(key)) continue;
      try {
        await scanning.visit(key);
      } catch (error) {
        shards.delete(scanning);
        scanning.reject(error);
      }
    }
  }
}
