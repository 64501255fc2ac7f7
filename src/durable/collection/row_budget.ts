/**
 * The memory that the collections of all actors of one `Entities` share.
 * @module
 */

import { Semaphore } from "../../internal/waiting/semaphore.ts";
import { HELD_ROWS_LENGTH_MAX, LARGE_LOADINGS_MAX, LOADINGS_MAX } from "./limits.ts";

/** The cache of an actor. */
export interface Droppable {
  /** Forgets all rows, and reports that with `resized`. */
  drop(): void;
}

/** Bounds the caches of rows. Among those that are not in use, the least recently used is dropped first. */
export class RowBudget {
  /** A turn that loads rows keeps them until it ends, so the number of such turns is limited. */
  readonly loadings: Semaphore = new Semaphore(LOADINGS_MAX);
  readonly largeLoadings: Semaphore = new Semaphore(LARGE_LOADINGS_MAX);
  readonly #lengthMax: number;
  readonly #resting: Set<Droppable> = new Set();
  #length = 0;
  /** The characters that running async handlers have loaded, and the one turn that may load more beyond their limit. */
  #heldLength = 0;
  #overdrawing: object | undefined;
  #released: PromiseWithResolvers<void> | undefined;

  constructor(lengthMax: number) {
    this.#lengthMax = lengthMax;
  }

  /** Whether the caches that are in use have more than the budget. */
  get isExceeded(): boolean {
    return this.#length > this.#lengthMax;
  }

  /** A cache has grown by this many characters, or shrunk. */
  resized(by: number): void {
    this.#length += by;
    if (by > 0) this.#trim();
  }

  /** A cache must not be dropped from now on. */
  keep(cache: Droppable): void {
    this.#resting.delete(cache);
  }

  /** A cache may be dropped from now on, also at once. */
  offer(cache: Droppable): void {
    this.#resting.add(cache);
    this.#trim();
  }

  /** An async turn has loaded this many characters, which stay in memory until it ends. */
  hold(length: number): void {
    this.#heldLength += length;
  }

  /** Undefined if an async turn may load rows now. Otherwise resolves when it should ask again. */
  roomFor(turn: object): Promise<void> | undefined {
    if (this.#heldLength <= HELD_ROWS_LENGTH_MAX || (this.#overdrawing ??= turn) === turn) return undefined;
    return (this.#released ??= Promise.withResolvers()).promise;
  }

  /** An async turn that held this many characters has ended. */
  release(turn: object, length: number): void {
    this.#heldLength -= length;
    if (this.#overdrawing === turn) this.#overdrawing = undefined;
    else if (this.#heldLength > HELD_ROWS_LENGTH_MAX) return;
    this.#released?.resolve();
    this.#released = undefined;
  }

  #trim(): void {
    if (!this.isExceeded) return;
    for (const cache of this.#resting) {
      this.#resting.delete(cache);
      cache.drop();
      if (!this.isExceeded) return;
    }
  }
}
