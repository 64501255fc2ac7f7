/**
 * Wakes the pending calls of `whenStarted`.
 * @module
 */

import type { Cell } from "./cell.ts";

/** The checks of the waits for each actor. Few actors have any, so a field of `Cell` would waste memory. */
const checks: WeakMap<Cell, Set<() => void>> = new WeakMap();

/** Calls `check` whenever an actor has started, failed or ended. Returns a function that unsubscribes. */
export function addStartWait(cell: Cell, check: () => void): () => void {
  const own = checks.get(cell) ?? new Set();
  checks.set(cell, own.add(check));
  return () => {
    own.delete(check);
    if (own.size === 0) checks.delete(cell);
  };
}

/** Runs the checks of an actor that has started, failed or ended. */
export function checkStartWaits(cell: Cell): void {
  checks.get(cell)?.forEach((check) => check());
}
