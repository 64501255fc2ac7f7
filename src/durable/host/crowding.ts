/**
 * Detects when a shard has so many actors in memory that it must unload further ones soon after their last message.
 * @module
 */

import { CROWD, CROWD_IN_FULL_HEAP } from "../common/limits.ts";

/** As much of `node:v8` as is used here. */
interface V8 {
  getHeapStatistics(): Readonly<Record<"used_heap_size" | "total_available_size", number>>;
}

const platform = globalThis as unknown as { process?: { getBuiltinModule?(name: string): V8 | undefined } };

/** The heap is checked once in this many calls. */
const CALLS_PER_LOOK = 100;

let calls = 0;
let isHeapFull = false;

/** Whether a shard with `count` loaded actors is crowded. */
export function isCrowded(count: number): boolean {
  if (count < CROWD_IN_FULL_HEAP) return false;
  if (count >= CROWD) return true;
  if (calls++ % CALLS_PER_LOOK === 0) {
    const heap = platform.process?.getBuiltinModule?.("node:v8")?.getHeapStatistics();
    isHeapFull = heap !== undefined && heap.used_heap_size > heap.total_available_size;
  }
  return isHeapFull;
}
