/**
 * Visits all stored actors or workflows of a kind, to fill an index.
 * @module
 */

import { BACKFILLS_MAX } from "../common/limits.ts";
import type { Shard } from "./shard.ts";

/** Reads the keys of all shards that come after a given one. Without `next`, they are the last. */
type ReadKeys = (
  shard: Shard,
  after: string | undefined,
) => Promise<{ readonly keys: readonly string[]; readonly next: string | undefined }>;

/** A shard that takes part in a pass. */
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
    const member = { ...Promise.withResolvers<void>(), shard, visit };
    this.#waiting.push(member);
    if (!this.#isRunning) this.#next();
    return member.promise;
  }

  #next(): void {
    const members = this.#waiting.splice(0);
    this.#isRunning = members.length > 0;
    if (!this.#isRunning) return;
    this.#pass(new Set(members)).then(
      () => members.forEach(({ resolve }) => resolve()),
      (error) => members.forEach(({ reject }) => reject(error)),
    ).then(() => this.#next());
  }

  /** A shard whose visit fails leaves the set. */
  async #pass(members: Set<ScanningShard>): Promise<void> {
    let after: string | undefined;
    do {
      const open = members.values().find(({ shard }) => shard.isOpen);
      if (open === undefined) throw new Error("The shards are closed");
      const page = await this.#readKeys(open.shard, after);
      const keys = page.keys.values();
      await Promise.all(Array.from({ length: BACKFILLS_MAX }, async () => {
        for (const key of keys) await this.#visit(key, members);
      }));
      after = page.next;
    } while (after !== undefined);
  }

  async #visit(key: string, members: Set<ScanningShard>): Promise<void> {
    for (const member of members) {
      if (!member.shard.owns(key)) continue;
      try {
        await member.visit(key);
      } catch (error) {
        members.delete(member);
        member.reject(error);
      }
    }
  }
}
