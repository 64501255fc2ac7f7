/**
 * The waits of handlers for the end of an actor. While that actor drains, its end also needs its descendants' work.
 * @module
 */

import type { Cell } from "../life/cell.ts";
import { isWithin } from "../life/finishing.ts";
import { type Wait, waitsOf } from "./waits.ts";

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

/** The waits of a handler, and one for each sender to its actor that holds up a drain which it awaits. */
export function waitsWithDrainsOf(from: Cell): readonly Wait[] {
  const waits = waitsOf(from);
  const roots = new Set(waits.filter((wait) => isForDrain(from, wait)).map(({ to }) => to));
  if (roots.size === 0) return waits;
  const senders = new Set<Cell>();
  for (const tell of from.mailbox.senderQueueIfAny?.waitingTells() ?? []) {
    for (let at = tell.from; at !== undefined; at = at.parent) if (roots.has(at)) senders.add(tell.from!);
  }
  return [...waits, ...Array.from(senders, (sender) => new EndWait(sender))];
}
