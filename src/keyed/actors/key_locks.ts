/**
 * Decides which actor of a key may run.
 * @module
 */

import type { Cell } from "../../actor/runtime/life/cell.ts";

/** The actors of a shard's earlier owner. */
export interface EarlierOwner {
  readonly node: string;
  /** Asks that node for {@linkcode KeyLocks.progressOf}. Resolves with undefined if it cannot tell. */
  progressOf(entityId: string): Promise<KeyProgress | undefined>;
}

/** An actor that has a key or waits for it. */
export type KeyHolder = Cell | EarlierOwner;

/** How many entries the actor that has a key has taken from its mailbox, or that no actor is left. */
export type KeyProgress = number | "ended";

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

  /** The earlier owner of the shard, if that still has a key. */
  earlierOwnerOf(entityId: string): EarlierOwner | undefined {
    const holder = this.#holders.get(entityId);
    return holder !== undefined && "node" in holder ? holder : undefined;
  }

  /** How far the actor that has a key has got, on whichever node it runs. */
  progressOf(entityId: string): KeyProgress | Promise<KeyProgress | undefined> {
    const holder = this.#holders.get(entityId);
    if (holder === undefined) return "ended";
    return "node" in holder ? holder.progressOf(entityId) : holder.mailboxIfAny?.taken ?? "ended";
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
