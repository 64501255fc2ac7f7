/**
 * Tracks the actors that wait long for their restart, so that pools on all nodes can skip them.
 * @module
 */

import type { Cell } from "./cell.ts";

/** The shortest backoff that counts. Other nodes need about this long to hear of it. */
const LONG_BACKOFF_MS = 1_000;

// Few actors back off or have listeners, so these are not fields of `Cell`.
const backingOff: WeakSet<Cell> = new WeakSet();
const listeners: WeakMap<Cell, Set<() => void>> = new WeakMap();

/** Whether an actor has begun a long backoff, and has not started successfully since. */
export function isInLongBackoff(cell: Cell): boolean {
  return backingOff.has(cell);
}

/** Notes that an actor's restart will wait for `backoffMs`. */
export function noteBackoff(cell: Cell, backoffMs: number): void {
  if (backoffMs < LONG_BACKOFF_MS) return;
  backingOff.add(cell);
  listeners.get(cell)?.forEach((listener) => listener());
}

/** Notes that an actor has started again. */
export function noteRestarted(cell: Cell): void {
  if (backingOff.delete(cell)) listeners.get(cell)?.forEach((listener) => listener());
}

/** Calls back, synchronously, when a long backoff begins or ends. Returns a function that unsubscribes. */
export function onLongBackoff(cell: Cell, listener: () => void): () => void {
  const known = listeners.get(cell) ?? new Set();
  listeners.set(cell, known.add(listener));
  return () => void known.delete(listener);
}
