/**
 * Decides whether a waiting run stays in memory. `backlog.ts` explains the words; `footprint.ts` applies the result.
 *
 * @module
 */

import { PARKED_ENTRIES_MAX } from "../limits.ts";
import type { StepRunner } from "../steps/step_runner.ts";
import type { WorkflowBacklog } from "./backlog.ts";

/** The inputs of {@linkcode decideParking}. */
export interface ParkingFacts {
  /** The length of the history, which the run must replay if it is parked. */
  readonly entries: number;
  /** The value of `steps.attempts` at which the run's cache slot expires, if it has one. */
  readonly cacheSlotEnd: number | undefined;
  /**
   * Whether the run took its cache slot early, and its history has doubled in size since. The backlog still counts the
   * old size, so the run must release the slot and be judged again.
   */
  readonly hasOutgrownCacheSlot: boolean;
  /** Whether a caller needs the run's tasks to stay in memory. */
  readonly isPinned: boolean;
  readonly isHeld: boolean;
  /** Whether the history weighs at least `LARGE_LENGTH`. */
  readonly isLarge: boolean;
  /** Whether the history is large and memory is low, or the input is large and the backlog is heavy. */
  readonly fillsMemory: boolean;
  /** Whether the run was asked to free its memory for other data. */
  readonly isEvicted: boolean;
  /** The state of the run's steps. `isIdle` and `waiting` scan all tasks, so they are read last. */
  readonly steps: Pick<StepRunner, "attempts" | "isIdle" | "waiting">;
  readonly backlog: Pick<WorkflowBacklog, "isLong" | "hasSpareCacheSlot">;
}

/**
 * A cache slot lets the run stay in memory, and `"park"` unloads the run. After releasing the cache slot, the caller
 * must decide again.
 */
export type ParkingDecision =
  | "stay"
  | "take a cache slot"
  | "take a cache slot early"
  | "release the cache slot"
  | "park";

/** Decides whether a run stays in memory while its steps wait. */
export function decideParking(facts: ParkingFacts): ParkingDecision {
  const {
    entries,
    cacheSlotEnd,
    hasOutgrownCacheSlot,
    isPinned,
    isHeld,
    isLarge,
    fillsMemory,
    isEvicted,
    steps,
    backlog,
  } = facts;
  const isShort = entries <= PARKED_ENTRIES_MAX;
  if (cacheSlotEnd !== undefined) {
    const usesCacheSlot = isShort && !hasOutgrownCacheSlot && steps.attempts < cacheSlotEnd && !steps.isIdle;
    return usesCacheSlot ? "stay" : "release the cache slot";
  }
  // A large run in low memory is parked only while it waits for a permit. If it were also parked during a backoff, each
  // retry would cost a reload.
  const isUnderMemoryPressure = isEvicted || backlog.isLong || (fillsMemory && steps.waiting?.for === "permit");
  // A large run takes a free cache slot even without memory pressure. If it left the slot free, the slot would let one
  // more large run into memory once memory is low.
  if (!isUnderMemoryPressure && isLarge && isShort && backlog.hasSpareCacheSlot && !steps.isIdle) {
    return "take a cache slot early";
  }
  if (isPinned || !isUnderMemoryPressure) return "stay";
  // Parking costs a replay, which is too expensive to repeat for each step of a long history. So such a run is parked
  // only while it is on hold, and waits for an operator.
  if (!isShort) return isHeld && steps.waiting?.for === "operator" ? "park" : "stay";
  const { waiting } = steps;
  if (waiting === undefined) return "stay";
  return waiting.for === "permit" && backlog.hasSpareCacheSlot ? "take a cache slot" : "park";
}
