/**
 * Which actors a stop covers.
 * @module
 */

import type { Cell } from "./cell.ts";
import { HOST } from "./durable_hooks.ts";
import type { Runtime } from "./runtime.ts";

/** A subtree, or else the trees of a system. */
export interface Scope {
  readonly runtime: Runtime;
  readonly root?: Cell | undefined;
  /** Selects the trees of the system by their top-level actors. */
  readonly includes?: (top: Cell) => boolean;
  /** Whether these are the ordinary actors, whose work may need the system's entities. */
  readonly isOrdinary?: true;
}

/** The actors of a system that are neither actors by key nor their descendants. */
export function ordinaryActorsOf(runtime: Runtime): Scope {
  return { runtime, includes: isOrdinary, isOrdinary: true };
}

/** Whether a top-level actor belongs to no entities. */
export function isOrdinary(top: Cell): boolean {
  return top.options[HOST] === undefined;
}

/** The top-level ancestor of an actor, or the actor itself. */
export function topOf(cell: Cell): Cell {
  while (cell.parent !== undefined) cell = cell.parent;
  return cell;
}

/** Whether `matches` holds for an actor of a scope. Visits each actor once, parents first, and without recursion. */
export function someCell({ runtime, root, includes }: Scope, matches: (cell: Cell) => boolean): boolean {
  const families = root === undefined ? [runtime.topLevel] : [];
  const visit = (cell: Cell): boolean => {
    if (cell.parent === undefined && includes?.(cell) === false) return false;
    if (cell.childrenIfAny !== undefined) families.push(cell.childrenIfAny);
    return matches(cell);
  };
  if (root !== undefined && visit(root)) return true;
  for (const family of families) {
    for (let cell = family.first(1).at(0); cell !== undefined; cell = cell.youngerSibling) if (visit(cell)) return true;
  }
  return false;
}

/** The actors of a scope for which `matches` holds, parents first. */
export function cellsOf(scope: Scope, matches?: (cell: Cell) => boolean): Cell[] {
  const cells: Cell[] = [];
  someCell(scope, (cell) => {
    if (matches?.(cell) ?? true) cells.push(cell);
    return false;
  });
  return cells;
}
