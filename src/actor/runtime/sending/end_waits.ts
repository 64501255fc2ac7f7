/**
 * The waits of handlers for the end of an actor. While that actor drains, its end also needs its descendants' work.
 * @module
 */

import type { Cell } from "../life/cell.ts";
import { isWithin } from "../life/finishing.ts";
import { cellsOf } from "../life/scope.ts";
import { isWaiting, type Wait, waitsOf } from "./waits.ts";

/** A wait for the end of `to`. */
export class EndWait implements Wait {
  readonly to: Cell;
  readonly isForRoom = false;

  constructor(to: Cell) {
    this.to = to;
  }

  get isDone(): boolean {
    return this.to.terminated !== undefined;
  }
}

/** Whether `from` waits for a drain. A handler inside the drain is taken not to await it: it would wait for itself. */
export function isForDrain(from: Cell, wait: Wait): boolean {
  return wait instanceof EndWait && !wait.to.isStopping && !isWithin(wait.to, from);
}

/** The waits of a handler, and those for the waiting actors in the drains that it awaits. `known` caches the latter. */
export function waitsWithDrainsOf(from: Cell, known: Map<Cell, readonly Wait[]>): readonly Wait[] {
  const waits = waitsOf(from);
  const roots = new Set(waits.filter((wait) => isForDrain(from, wait)).map(({ to }) => to));
  return waits.concat([...roots].flatMap((root) => {
    if (!known.has(root)) {
      known.set(
        root,
        cellsOf({ runtime: root.runtime, root }, isWaiting).map((to) => new EndWait(to)),
      );
    }
    return known.get(root)!;
  }));
}
