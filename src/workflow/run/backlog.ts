/**
 * Bounds the memory of one kind's waiting workflows. When there are too many, they are _parked_: removed from memory.
 *
 * A parked workflow is reloaded when it gets a _cache slot_, which exempts it from parking at its next step. It
 * releases the cache slot as soon as it waits for a timer, its queue, an operator or another workflow, so cache slots
 * cannot cause a deadlock. A large workflow takes a free cache slot even while memory is plentiful, so that it counts
 * against the limit once memory is low.
 *
 * Two rules park large workflows. The weight of their inputs (see `weight.ts`) is known before they are replayed, and
 * does not depend on when garbage is collected. The measured heap also shows whatever their code keeps.
 *
 * @module
 */

import { Queue } from "../../base/data/queue.ts";
import { bulkLength, exceedsMemoryLimit, largeActors } from "../../durable/memory/memory_pressure.ts";
import { SPARE_CACHE_SLOTS, WAITING_RUN_LIMITS } from "../limits.ts";
import type { StepPermits } from "../steps/step_permits.ts";
import { halfHeapWeight } from "./weight.ts";

/** A parked workflow that is waiting for a cache slot, so that it can be reloaded. */
export interface CacheSlotWaiter {
  /** Offers the workflow a cache slot, and returns whether it accepted. */
  offerCacheSlot(): boolean;
}

/** Limits how many waiting workflows of one kind stay in memory, across all shards, and readmits parked ones. */
export class WorkflowBacklog {
  /** For tests: parks every workflow that can be parked. */
  static isForced = false;
  /** The number of active runs. `RunFootprint` updates it. */
  runs = 0;
  /** The total weight of the runs that are exempt from parking. `RunFootprint` updates it. */
  cachedWeight = 0;
  /** The total weight of the large inputs of the active runs. `RunFootprint` updates it. */
  inputWeight = 0;
  readonly #permits: Pick<StepPermits, "taken">;
  readonly #maxSteps: number;
  readonly #waiters: Queue<CacheSlotWaiter> = new Queue();
  #takenCacheSlots = 0;

  constructor(permits: Pick<StepPermits, "taken">, maxSteps: number) {
    this.#permits = permits;
    this.#maxSteps = maxSteps;
  }

  /** Whether waiting runs must be parked, because there are too many or they would overtake parked ones. */
  get isLong(): boolean {
    return WorkflowBacklog.isForced || this.#waiters.length > 0 ||
      exceedsMemoryLimit(this.#idleRuns, WAITING_RUN_LIMITS);
  }

  /** Whether the kind has more runs than permits, and their large inputs weigh over half of the heap. */
  get isHeavy(): boolean {
    // The first test saves a program without large inputs from measuring its heap.
    return this.inputWeight > 0 && this.runs > this.#maxSteps && this.inputWeight > halfHeapWeight();
  }

  /**
   * Whether the kind's runs put the heap under pressure. That is so if memory is low, or if the heap is over half full
   * and too many runs are in memory without a running step.
   */
  get fillsHeap(): boolean {
    return exceedsMemoryLimit(this.#idleRuns, { ...WAITING_RUN_LIMITS, most: Infinity }) || largeActors.isMemoryLow;
  }

  get #idleRuns(): number {
    return this.runs - this.#permits.taken;
  }

  /**
   * Whether a cache slot is free, and no parked workflow is waiting for one. A run should then take the slot instead of
   * being parked, because it would be reloaded immediately.
   */
  get hasSpareCacheSlot(): boolean {
    return !WorkflowBacklog.isForced && this.#waiters.length === 0 && this.#hasFreeCacheSlot;
  }

  takeCacheSlot(): void {
    this.#takenCacheSlots++;
  }

  awaitCacheSlot(waiter: CacheSlotWaiter): void {
    this.#waiters.push(waiter);
    this.#fillCacheSlot();
  }

  releaseCacheSlot(): void {
    this.#takenCacheSlots--;
    // Readmit up to two workflows for each that leaves, so that memory use grows slowly enough to be measured.
    this.#fillCacheSlot();
    this.#fillCacheSlot();
  }

  get #hasFreeCacheSlot(): boolean {
    const slotsBeyondMaxSteps = this.#takenCacheSlots - this.#maxSteps;
    if (slotsBeyondMaxSteps < 0) return true;
    // More than `maxSteps` runs may be reloaded, so that the next steps are ready when permits become free. These extra
    // runs only wait, but their cache slots keep them in memory, so limit their number and total size.
    const spareWeight = this.cachedWeight * slotsBeyondMaxSteps / this.#takenCacheSlots;
    return !WorkflowBacklog.isForced && !exceedsMemoryLimit(slotsBeyondMaxSteps, SPARE_CACHE_SLOTS) &&
      spareWeight < bulkLength();
  }

  #fillCacheSlot(): void {
    if (!this.#hasFreeCacheSlot) return;
    while (this.#waiters.length > 0) {
      if (this.#waiters.shift()!.offerCacheSlot()) return void this.#takenCacheSlots++;
    }
  }
}
