/**
 * Keeps a full mailbox, or an ask between siblings, from stalling a restart.
 *
 * A restarting actor takes no messages until its children have ended, and a member of a restarting group takes none
 * until its siblings have ended and the older ones have started. The actors that it waits for are its _blockers_. If a
 * blocker awaits a tell to that actor's full mailbox, or to an actor that waits for it, neither can continue.
 *
 * That is a cycle of tells, which `deadlocks.ts` breaks.
 *
 * An ask has no such way out. One that keeps a member from ending, and waits for a suspended member, fails.
 * @module
 */

import type { Cell } from "../life/cell.ts";
import { closedErrorOf, isBelow, PendingAsk } from "./ask.ts";
import type { Waiter } from "./waiter.ts";
import { isReleasable, type Wait, waitsOf } from "./waits.ts";

/** The children or siblings that must end or start before `cell` continues. Suspended siblings share one array. */
export function blockersOf(cell: Cell): readonly Cell[] | undefined {
  const { control } = cell.loop;
  if (control === undefined) return undefined;
  const siblings = !cell.isStopping && control.suspension ? cell.parent!.childrenIfAny : undefined;
  return cell.childrenIfAny?.ending ?? siblings?.ending ?? siblings?.group?.awaited;
}

/** The waiting tells of these actors and, recursively, of their blockers, as far as they may be released. */
export function releasableTellsOf(cells: readonly Cell[]): Waiter[] {
  const tells: Waiter[] = [];
  // Iterating over a set also visits items that are added meanwhile.
  const lists = new Set([cells]);
  for (const list of lists) {
    for (const cell of list) {
      const blockers = blockersOf(cell);
      if (blockers !== undefined) lists.add(blockers);
      for (const wait of cell.isBusy ? waitsOf(cell) : []) if (isReleasable(wait)) tells.push(wait);
    }
  }
  return tells;
}

/**
 * The cycles through a restart that waits for `blockers`. Each has a blocker's newest tell to one receiver, and then
 * the waits through which that receiver waits for these blockers.
 */
export function restartCyclesOf(blockers: readonly Cell[]): [Waiter, ...Wait[]][] {
  return [...Map.groupBy(releasableTellsOf(blockers), ({ to }) => to)].flatMap(([to, tells]) => {
    const path = pathTo(blockers, to);
    if (path === undefined) return [];
    const newest = new Map(tells.map((tell) => [tell.from, tell]));
    return Array.from(newest.values(), (tell): [Waiter, ...Wait[]] => [tell, ...path]);
  });
}

/** Fails the asks through which ending `blockers` wait for a sibling that waits for their end. */
export function failAsksOf(blockers: readonly Cell[]): void {
  const reached = new Set(blockers.filter(({ loop }) => loop.incarnation?.isEnding));
  for (const cell of reached) {
    for (const child of cell.childrenIfAny?.ending ?? []) reached.add(child);
    for (const wait of cell.isBusy ? waitsOf(cell) : []) {
      if (wait.isDone || !(wait instanceof PendingAsk) || (wait as Wait).mayBeReleased === false) continue;
      if (!wait.hasBegun && blockersOf(wait.to) === blockers) wait.fail(closedErrorOf(wait.to, wait.messageType));
      // An actor outside the family does not restart, so the error could end it.
      else if (isBelow(wait.to, blockers[0]!.parent!)) reached.add(wait.to);
    }
  }
}

/** The waits through which an actor waits for `blockers`, directly or through other handlers and restarts, if any. */
function pathTo(blockers: readonly Cell[], start: Cell): readonly Wait[] | undefined {
  const paths = new Map<Cell, readonly Wait[]>([[start, []]]);
  for (const [cell, path] of paths) {
    const own = blockersOf(cell);
    if (own === blockers) return path;
    for (const blocker of own ?? []) if (!paths.has(blocker)) paths.set(blocker, path);
    for (const wait of cell.isBusy ? waitsOf(cell) : []) {
      if (!wait.isDone && !paths.has(wait.to)) paths.set(wait.to, [...path, wait]);
    }
  }
  return undefined;
}
