/**
 * Accounts for the memory of one run. `backlog.ts` explains parking, and `parking_rule.ts` has the policy.
 *
 * @module
 */

import { LARGE_LENGTH } from "../../durable/limits.ts";
import { PAGE_LENGTH } from "../../store/limits.ts";
import { historyBytesMax, warnOfLargeHistory } from "../../durable/memory/large_history.ts";
import { largeActors } from "../../durable/memory/memory_pressure.ts";
import { type Entry, lengthOfEntry } from "../history/commands.ts";
import { CACHE_SLOT_ATTEMPTS_MAX } from "../limits.ts";
import type { WorkflowBacklog } from "./backlog.ts";
import { decideParking, type ParkingDecision, type ParkingFacts } from "./parking_rule.ts";
import { weightOf } from "./weight.ts";

/** The inputs of the parking decision that the run supplies. */
export type RunFacts = Pick<ParkingFacts, "entries" | "isPinned" | "isHeld" | "steps">;

/** How much heap a run takes; see `weight.ts`. */
export interface RunWeights {
  /** The weight of the input, plus the length of the entries. */
  readonly weight: number;
  /** The weight of the input if that is large, and otherwise 0. */
  readonly inputWeight: number;
}

/** A run's right to stay in memory while its kind has a backlog. */
interface CacheSlot {
  /** The attempt count at which the cache slot expires. */
  readonly end: number;
  /** What the run has added to `WorkflowBacklog.cachedWeight`. */
  readonly weight: number;
  /** Whether the run took the cache slot as a precaution, before it faced parking. */
  readonly isEarly: boolean;
}

/** Tracks a run's history size and its cache slot, and decides when to park the run. */
export class RunFootprint implements RunWeights {
  weight: number;
  inputWeight: number;
  readonly #backlog: WorkflowBacklog;
  readonly #entityId: string;
  /** The approximate number of characters in the input and the entries. */
  #length = 0;
  #isActive = false;
  /** The greatest length so far, so that a replay does not repeat a warning. */
  #peakLength = 0;
  #cacheSlot: CacheSlot | undefined;
  /** See `ParkingFacts.isEvicted`. */
  #isEvicted = false;

  constructor(backlog: WorkflowBacklog, entityId: string, parked: RunWeights | undefined) {
    this.#backlog = backlog;
    this.#entityId = entityId;
    this.weight = parked?.weight ?? 0;
    this.inputWeight = parked?.inputWeight ?? 0;
  }

  /** Whether the history has outgrown its limit. */
  get isOversized(): boolean {
    return this.#length > PAGE_LENGTH && this.#length > historyBytesMax();
  }

  get hasCacheSlot(): boolean {
    return this.#cacheSlot !== undefined;
  }

  /**
   * Whether the run needs a cache slot to avoid being parked, and has none. A run needs one if the backlog is long, or
   * if the run is large and memory is low.
   */
  get needsCacheSlot(): boolean {
    return this.#cacheSlot === undefined && (this.#backlog.isLong || this.#fillsMemory);
  }

  get #fillsMemory(): boolean {
    return (this.inputWeight > 0 && this.#backlog.isHeavy) || (this.weight >= LARGE_LENGTH && largeActors.isMemoryLow);
  }

  /** Adds the run to the counts of its kind, or removes it. */
  setActive(isActive: boolean): void {
    this.#backlog.runs += isActive ? 1 : -1;
    this.#backlog.inputWeight += isActive ? this.inputWeight : -this.inputWeight;
    this.#isActive = isActive;
  }

  /** Forgets the counted entries, because a replay is about to add them again. */
  reset(input = ""): void {
    this.#length = input.length;
    const inputWeight = input.length < LARGE_LENGTH ? 0 : weightOf(input);
    if (this.#isActive) this.#backlog.inputWeight += inputWeight - this.inputWeight;
    this.inputWeight = inputWeight;
    this.weight = Math.max(inputWeight, input.length);
  }

  /** Counts stored entries, and logs a warning if the history has become very large. */
  add(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const length = lengthOfEntry(entry);
      this.#length += length;
      this.weight += length;
    }
    if (this.#length <= PAGE_LENGTH || this.#length <= this.#peakLength) return;
    warnOfLargeHistory(this.#entityId, { from: this.#peakLength, to: this.#length });
    this.#peakLength = this.#length;
  }

  /** Records a granted cache slot. `attempts` is the run's attempt count so far. */
  occupyCacheSlot(attempts: number, { isEarly = false }: { readonly isEarly?: boolean } = {}): void {
    this.#cacheSlot = { end: attempts + CACHE_SLOT_ATTEMPTS_MAX, weight: this.weight, isEarly };
    this.#backlog.cachedWeight += this.weight;
  }

  /** Releases the run's cache slot, if it has one. */
  releaseCacheSlot(): void {
    if (this.#cacheSlot === undefined) return;
    this.#backlog.cachedWeight -= this.#cacheSlot.weight;
    this.#cacheSlot = undefined;
    this.#backlog.releaseCacheSlot();
  }

  /** Requests eviction at the next call of `applyParkingRule`. Returns `false` if the run would stay anyway. */
  evict(run: RunFacts): boolean {
    return this.#isEvicted = this.#decideParking(run, true) !== "stay";
  }

  /** Applies {@linkcode decideParking}, and returns whether the run stays in memory or must be parked. */
  applyParkingRule(run: RunFacts): "stay" | "park" {
    const decision = this.#decideParking(run, this.#isEvicted);
    this.#isEvicted = false;
    switch (decision) {
      case "take a cache slot":
      case "take a cache slot early":
        this.#backlog.takeCacheSlot();
        this.occupyCacheSlot(run.steps.attempts, { isEarly: decision === "take a cache slot early" });
        return "stay";
      case "release the cache slot":
        this.releaseCacheSlot();
        return this.applyParkingRule(run);
      default:
        return decision;
    }
  }

  #decideParking({ entries, isPinned, isHeld, steps }: RunFacts, isEvicted: boolean): ParkingDecision {
    return decideParking({
      entries,
      cacheSlotEnd: this.#cacheSlot?.end,
      hasOutgrownCacheSlot: this.#cacheSlot?.isEarly === true && this.weight > 2 * this.#cacheSlot.weight,
      isPinned,
      isHeld,
      isLarge: this.weight >= LARGE_LENGTH,
      fillsMemory: this.#fillsMemory,
      isEvicted,
      steps,
      backlog: this.#backlog,
    });
  }
}
