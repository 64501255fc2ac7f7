/**
 * The memory budget shared by the row caches of all actors in one `Entities` instance.
 * @module
 */

import { Semaphore } from "../../base/waiting/semaphore.ts";
import { ASYNC_ROWS_LENGTH_MAX, LARGE_LOADING_TURNS_MAX, LOADING_TURNS_MAX } from "./limits.ts";

/** An actor's row cache, which the budget can evict. */
export interface EvictableCache {
  /** Evicts all rows, and reports the size change to `RowBudget.resized`. */
  drop(): void;
}

/** Limits the total size of the row caches, by evicting idle caches in LRU order. */
export class RowBudget {
  /** A turn that loads rows keeps them until it ends, so the number of such turns is limited. */
  readonly loadPermits: Semaphore = new Semaphore(LOADING_TURNS_MAX);
  readonly largeLoadPermits: Semaphore = new Semaphore(LARGE_LOADING_TURNS_MAX);
  readonly #lengthMax: number;
  readonly #evictable: Set<EvictableCache> = new Set();
  #length = 0;
  /** The total characters of rows loaded by running async handlers. */
  #asyncLength = 0;
  #turnOverLimit: object | undefined;
  #capacityFreed: PromiseWithResolvers<void> | undefined;

  constructor(lengthMax: number) {
    this.#lengthMax = lengthMax;
  }

  /** Whether the total size of the caches exceeds the budget. */
  get isExceeded(): boolean {
    return this.#length > this.#lengthMax;
  }

  /** Records that a cache's size changed by `delta` characters, and evicts idle caches if necessary. */
  resized(delta: number): void {
    this.#length += delta;
    if (delta > 0) this.#evictOverBudget();
  }

  /** Pins a cache, so that it is not evicted. */
  pin(cache: EvictableCache): void {
    this.#evictable.delete(cache);
  }

  /** Marks a cache as evictable. It is evicted immediately if the budget requires that. */
  unpin(cache: EvictableCache): void {
    this.#evictable.add(cache);
    this.#evictOverBudget();
  }

  /** Records that an async turn has loaded `length` characters, which stay in memory until the turn ends. */
  hold(length: number): void {
    this.#asyncLength += length;
  }

  /**
   * Returns undefined if `turn` may load rows, or else a promise that resolves when it should retry. One turn may
   * exceed the limit.
   */
  waitForCapacity(turn: object): Promise<void> | undefined {
    if (this.#asyncLength <= ASYNC_ROWS_LENGTH_MAX || (this.#turnOverLimit ??= turn) === turn) return undefined;
    return (this.#capacityFreed ??= Promise.withResolvers()).promise;
  }

  /** Releases the `length` characters of a finished async turn, and wakes waiting turns if one can proceed. */
  release(turn: object, length: number): void {
    this.#asyncLength -= length;
    if (this.#turnOverLimit === turn) this.#turnOverLimit = undefined;
    else if (this.#asyncLength > ASYNC_ROWS_LENGTH_MAX) return;
    this.#capacityFreed?.resolve();
    this.#capacityFreed = undefined;
  }

  #evictOverBudget(): void {
    if (!this.isExceeded) return;
    for (const cache of this.#evictable) {
      this.#evictable.delete(cache);
      cache.drop();
      if (!this.isExceeded) return;
    }
  }
}
