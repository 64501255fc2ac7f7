/**
 * Refuses new keys while the heap is nearly full, so that a flood of keys cannot end the process.
 *
 * The heap's figures include garbage, and V8 collects old garbage only when the old generation grows: it begins
 * halfway between the last live size and the limit, and may finish as late as three quarters of the way. So:
 *
 * - The heap counts as full only beyond what garbage can reach from the last live size that was seen.
 * - Data that is dropped in a full heap frees nothing that can be measured, and refusals would never cause a
 *   collection. So new keys may take the places of ended actors. Any number may start if half of the actors have ended,
 *   or if the heap has filled too suddenly for keys to be the cause. Either lasts until the heap has grown by more than
 *   it takes to cause a collection.
 *
 * All shares are of the old generation's limit.
 * @module
 */

import { heapLimits, heapUsed, youngHeapUsed } from "../../base/platform/heap.ts";

/** The bounds of the share at which the old generation is full. Gaps in the pages of large objects may take 15 %. */
const FULL_SHARE = { min: 0.85, max: 0.93 } as const;

/** How much of the way from the live size to the limit may be garbage. */
const GARBAGE_REACH = 0.8;

/** A fall by this share shows a collection that has left only live data. Those during a flood of keys free less. */
const COLLECTED_SHARE = 0.2;

/** The share that the young generation may add to a full old one. In a flood, much of it survives. */
const YOUNG_SHARE = 0.05;

/** Below this share, the generations are not told apart, which is slow. */
const LOW_SHARE = 0.4;

/** A rise by this share within about this many new keys is the work of something else, such as a large report. */
const SUDDEN = { share: 0.2, keys: 100 } as const;

/** How much of the way from a full heap to the limit new keys may take. */
const GROWTH_REACH = 2 / 3;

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
  /** The most actors since the heap last had room, or since half of them last ended. */
  #places = 0;
  /** Whether the actors may exceed those places. */
  #isUncounted = false;
  /** The share of the old generation up to which a full heap admits keys. */
  #growthLimit: number | undefined;
  /** The share of the old generation after the last collection that was seen, and its highest share since. */
  #live = 0;
  #peak = Infinity;
  /** The moving average of the share in use, over the last keys that found room. */
  #recent = 0;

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
    const used = this.#heap.used() / limit;
    const old = used < LOW_SHARE ? used : used - this.#heap.youngUsed() / limit;
    const full = this.#fullShareAt(old);
    if (old <= full && used <= full + YOUNG_SHARE) {
      this.#recent += (used - this.#recent) / SUDDEN.keys;
      this.#reset(false);
      return true;
    }
    if (this.#actors < this.#places / 2) this.#reset(true);
    if (used - this.#recent > SUDDEN.share) this.#isUncounted = true;
    if (this.#actors === this.#places && !this.#isUncounted) return false;
    this.#growthLimit ??= old + GROWTH_REACH * (1 - old);
    return old < this.#growthLimit;
  }

  #reset(isUncounted: boolean): void {
    this.#places = this.#actors;
    this.#isUncounted = isUncounted;
    this.#growthLimit = undefined;
  }

  /** Notes the share of the old generation that is in use, and returns the share at which it is full. */
  #fullShareAt(old: number): number {
    const wasCollected = old < this.#peak - COLLECTED_SHARE;
    if (wasCollected) this.#live = old;
    if (wasCollected || old > this.#peak) this.#peak = old;
    const withGarbage = this.#live + GARBAGE_REACH * (1 - this.#live);
    return Math.min(Math.max(FULL_SHARE.min, withGarbage), FULL_SHARE.max);
  }
}

/** The admission of all in-memory kinds, because they share one heap. */
export const keyAdmission: KeyAdmission = new KeyAdmission({
  limit: () => heapLimits().oldSpace,
  used: heapUsed,
  youngUsed: youngHeapUsed,
});
