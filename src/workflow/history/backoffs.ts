/**
 * Indexes the retry times of a workflow's stored backoffs. Every history change needs their count and the earliest
 * time, so scanning would be quadratic when all steps of a wide fan-out fail.
 *
 * @module
 */

import { Heap } from "../../base/data/heap.ts";

/** Retry times as Unix time in ms, by task key. Only this module may change them. */
export type Backoffs = Record<string, number>;

/** A min-heap with lazy deletion: a removed time stays in both heaps until it is the earliest. */
interface BackoffIndex {
  readonly added: Heap<number>;
  readonly removed: Heap<number>;
}

const indexes: WeakMap<Backoffs, BackoffIndex> = new WeakMap();

function isEarlier(a: number, b: number): boolean {
  return a < b;
}

function indexOf(backoffs: Backoffs): BackoffIndex {
  let index = indexes.get(backoffs);
  if (index !== undefined) return index;
  indexes.set(backoffs, index = { added: new Heap(isEarlier), removed: new Heap(isEarlier) });
  for (const retryAt of Object.values(backoffs)) index.added.push(retryAt);
  return index;
}

/** Sets the end of a task's backoff, or removes it. */
export function setBackoff(backoffs: Backoffs, key: string, retryAt: number | undefined): void {
  const { added, removed } = indexOf(backoffs);
  if (backoffs[key] !== undefined) removed.push(backoffs[key]);
  if (retryAt === undefined) delete backoffs[key];
  else added.push(backoffs[key] = retryAt);
  while (removed.size > 0 && removed.peek() === added.peek()) {
    removed.pop();
    added.pop();
  }
}

export function countBackoffs(backoffs: Backoffs | undefined): number {
  if (backoffs === undefined) return 0;
  const { added, removed } = indexOf(backoffs);
  return added.size - removed.size;
}

/** Returns the earliest retry time, or `Infinity` if there is none. */
export function earliestBackoff(backoffs: Backoffs | undefined): number {
  return (backoffs && indexOf(backoffs).added.peek()) ?? Infinity;
}
