/**
 * Decides which actor of a key may run.
 * @module
 */

import type { Cell } from "../../actor/runtime/life/cell.ts";

/** An actor that has a key or waits for it: one of this shard, or one of the shard's earlier owner on `node`. */
export type KeyHolder = Cell | { readonly node: string };

/** A first-in, first-out lock for each key of a shard, by entity id. */
export class KeyLocks {
  /** Called when the last holder of a key has released it. */
  onFree: ((entityId: string) => void) | undefined;
  readonly #holders: Map<string, KeyHolder> = new Map();
  /** Has an entry only while an actor waits, so that an idle key needs no array. */
  readonly #queues: Map<string, KeyHolder[]> = new Map();
  readonly #onAcquired: (holder: KeyHolder) => void;

  /** `onAcquired` is called when a holder that had to wait gets its key. */
  constructor(onAcquired: (holder: KeyHolder) => void) {
    this.#onAcquired = onAcquired;
  }

  /** The entity ids that are locked. */
  ids(): string[] {
    return [...this.#holders.keys()];
  }

  /** The actors of this shard that have a key or wait for one. */
  cells(): Cell[] {
    const holders = [...this.#holders.values(), ...this.#queues.values().flatMap((queue) => queue)];
    return holders.filter((holder): holder is Cell => !("node" in holder));
  }

  holderOf(entityId: string): KeyHolder | undefined {
    return this.#holders.get(entityId);
  }

  /** Gives a key to `holder`, or queues `holder` for it: directly behind `previous`, or else last. */
  request(entityId: string, holder: KeyHolder, previous?: KeyHolder): void {
    if (!this.#holders.has(entityId)) return void this.#holders.set(entityId, holder);
    const queue = this.#queues.get(entityId) ?? [];
    queue.splice(previous === undefined ? queue.length : queue.indexOf(previous) + 1, 0, holder);
    this.#queues.set(entityId, queue);
  }

  /** Removes `holder`, whether it has the key or still waits. */
  release(entityId: string, holder: KeyHolder): void {
    const queue = this.#queues.get(entityId);
    if (queue === undefined) {
      this.#holders.delete(entityId);
      return this.onFree?.(entityId);
    }
    if (queue.length === 1) this.#queues.delete(entityId);
    if (this.#holders.get(entityId) !== holder) return void queue.splice(queue.indexOf(holder), 1);
    const next = queue.shift()!;
    this.#holders.set(entityId, next);
    this.#onAcquired(next);
  }
}
