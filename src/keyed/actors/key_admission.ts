/**
 * Refuses new keys while the heap is nearly full, so that a flood of keys cannot end the process.
 *
 * The heap's figures include garbage, and V8 collects old garbage only when the old generation grows: at the latest
 * when that is halfway between the last live size and the limit. Two rules follow from this:
 *
 * - Garbage alone does not fill the old generation to {@linkcode FULL_SHARE} while less than 70 % of it is live.
 * - Actors that end in a full heap free nothing that can be measured, and refusals would never cause a collection. So
 *   new keys may take their places, until the heap has grown by more than it takes to cause one.
 * @module
 */

import { heapLimits, heapUsed, youngHeapUsed } from "../../base/platform/heap.ts";

/** The share of the old generation's limit above which the heap is nearly full. Gaps in its pages may take 15 %. */
const FULL_SHARE = 0.85;

/** The share of that limit for both generations together. In a flood, much of the young one survives. */
const BOTH_GENERATIONS_SHARE = 0.9;

/** The share of the remaining heap that the keys in the places of ended ones may take. */
const REPLACEMENT_SHARE = 2 / 3;

/** The figures of a heap, in bytes. */
export interface HeapGauge {
  limit(): number;
  used(): number;
  youngUsed(): number;
}

/** Decides whether a heap has room for the actor of a new key. */
export class KeyAdmission {
  readonly #heap: HeapGauge;
  #actors = 0;
  /** The most actors since the heap last had room. */
  #places = 0;
  /** The size of the old generation up to which places are filled again. */
  #replacementLimit: number | undefined;

  constructor(heap: HeapGauge) {
    this.#heap = heap;
  }

  actorStarted(): void {
    this.#actors++;
    this.#places = Math.max(this.#places, this.#actors);
  }

  actorEnded(): void {
    this.#actors--;
  }

  /** Whether the actor of a new key may start. */
  admits(): boolean {
    const limit = this.#heap.limit();
    const used = this.#heap.used();
    // The second measurement is slow, and cannot matter in a heap with room.
    const old = used > FULL_SHARE * limit ? used - this.#heap.youngUsed() : used;
    if (old <= FULL_SHARE * limit && used <= BOTH_GENERATIONS_SHARE * limit) {
      this.#places = this.#actors;
      this.#replacementLimit = undefined;
      return true;
    }
    if (this.#actors === this.#places) return false;
    this.#replacementLimit ??= old + REPLACEMENT_SHARE * (limit - old);
    return old < this.#replacementLimit;
  }
}

/** The admission of all in-memory kinds, because they share one heap. */
export const keyAdmission: KeyAdmission = new KeyAdmission({
  limit: () => heapLimits().oldSpace,
  used: heapUsed,
  youngUsed: youngHeapUsed,
});
