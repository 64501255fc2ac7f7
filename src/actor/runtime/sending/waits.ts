/**
 * The wait-for graph: what the current handler or hook of each actor waits for.
 *
 * The runtime cannot see whether a handler awaits its send. So the graph also has the sends of work that an actor runs
 * in the background, although they block no handler.
 * @module
 */

import type { Cell } from "../life/cell.ts";
import { SideWork } from "../running/context_owner.ts";
import type { Waiter } from "./waiter.ts";

/** Something that the handler of an actor waits for. */
export interface Wait {
  /** The actor whose mailbox is full, or whose reply or end is awaited. */
  readonly to: Cell;
  /** Whether the wait has ended. */
  readonly isDone: boolean;
  /** Whether the sender waits only for mailbox capacity. An asker also waits for the reply. */
  readonly isForRoom: boolean;
  /** See {@linkcode Waiter.mayBeReleased}. Also false for an ask from before the current hook. */
  mayBeReleased?: boolean;
}

/** Whether a wait is that of a tell which still waits, and whose sender may be allowed to continue without room. */
export function isReleasable(wait: Wait): wait is Waiter {
  return wait.mayBeReleased === true && !wait.isDone;
}

/** How many waits are kept before finished ones are dropped. */
const PRUNE_AT = 16;

/** What the handler of one actor waits for. */
export class Waits {
  /** The number of the turn in which the actor was found in a deadlock. */
  stuckIn = -1;
  /** Whether a deadlock was reported. An undersized mailbox overflows repeatedly, but is reported only once. */
  isTold = false;
  /** The actors in the deadlock, if it could not be broken. */
  cycle: readonly Cell[] | undefined;
  /** Whether the actor has had side work. The asks of other actors save a second lookup of the async context. */
  hasSideWork = false;
  /** How many tells of the current handler or hook were released. */
  released = 0;
  /** When a restart last released some of those. */
  releasedAt = 0;
  /** The turn that the waits belong to. Sends that an earlier turn did not await block nothing. */
  #turn = -1;
  /** The latest wait, kept apart because most handlers wait for one thing at a time. */
  #last: Wait | undefined;
  /** Earlier waits that were still pending when a later one was added. */
  #others: Wait[] | undefined;
  #pruneAt = PRUNE_AT;

  /** Adds a wait of the turn with this number. */
  add(wait: Wait, turn: number): void {
    const last = this.#last;
    this.#last = wait;
    if (this.#turn !== turn) {
      this.#turn = turn;
      this.released = 0;
      this.#others = undefined;
      this.#pruneAt = PRUNE_AT;
    } else if (last !== undefined && !last.isDone) this.#keep(last);
  }

  #keep(wait: Wait): void {
    // A literal saves memory: the first `push` to an empty array allocates 17 elements.
    if (this.#others === undefined) this.#others = [wait];
    else if (this.#others.push(wait) >= this.#pruneAt) {
      this.#others = this.#others.filter(({ isDone }) => !isDone);
      this.#pruneAt = Math.max(PRUNE_AT, 2 * this.#others.length);
    }
  }

  /** Whether the turn with this number waits for anything. */
  isWaiting(turn: number): boolean {
    if (this.#turn !== turn) return false;
    return this.#last?.isDone === false || (this.#others?.some(({ isDone }) => !isDone) ?? false);
  }

  /** How many tells of the turn with this number were released. */
  releasedIn(turn: number): number {
    return this.#turn === turn ? this.released : 0;
  }

  /** The waits of the turn with this number, including finished ones. */
  of(turn: number): readonly Wait[] {
    return this.#turn === turn && this.#last !== undefined ? [...this.#others ?? [], this.#last] : [];
  }
}

/** What the current handler of an actor waits for, including finished waits. */
export function waitsOf({ mailboxIfAny: mailbox }: Cell): readonly Wait[] {
  return mailbox?.waits?.of(mailbox.taken) ?? [];
}

/** Whether the current handler of an actor waits for anything. */
export function isWaiting(cell: Cell): boolean {
  const { mailboxIfAny: mailbox } = cell;
  return mailbox?.waits?.isWaiting(mailbox.taken) ?? false;
}

/** How many tells of an actor's current handler were released. */
export function releasedOf({ mailboxIfAny: mailbox }: Cell): number {
  return mailbox?.waits?.releasedIn(mailbox.taken) ?? 0;
}

/** The oldest wait of the current handler that has not ended. */
export function firstWaitOf(cell: Cell): Wait | undefined {
  return waitsOf(cell).find(({ isDone }) => !isDone);
}

/** The actors that the given actors' current handlers wait for, directly or through others. */
export function awaitedBy(cells: readonly Cell[]): Set<Cell> {
  const awaited = new Set<Cell>();
  const follow = (cell: Cell): void => {
    for (const { to, isDone } of cell.isBusy ? waitsOf(cell) : []) if (!isDone) awaited.add(to);
  };
  cells.forEach(follow);
  // Iterating over a set also visits items that are added meanwhile.
  awaited.forEach(follow);
  return awaited;
}

/** The actors that were found waiting for each other while the current handler of this one ran, if any. */
export function cycleOf({ isBusy, mailboxIfAny: mailbox }: Cell): readonly Cell[] | undefined {
  return isBusy && mailbox?.waits?.stuckIn === mailbox?.taken ? mailbox?.waits?.cycle : undefined;
}

/** The maximum number of actors of a cycle that a message lists. */
const CYCLE_SHOWN_MAX = 8;

/** A cycle as text, such as `/a -> /b -> /a`. */
export function describeCycle(cycle: readonly Pick<Cell, "id">[]): string {
  const shown = cycle.slice(0, CYCLE_SHOWN_MAX).map(({ id }) => id);
  return [...shown, ...cycle.length > shown.length ? ["..."] : [], shown[0]].join(" -> ");
}

/** Creates side work of a living actor. No handler waits for its sends, so they never count towards a deadlock. */
export function newSideWork(cell: Cell): SideWork {
  (cell.mailbox.waits ??= new Waits()).hasSideWork = true;
  return new SideWork(cell);
}

/** Notes that a hook begins. The sends that are waiting already are those of work in the background. */
export function noteHook(cell: Cell): void {
  const waits = cell.mailboxIfAny?.waits;
  if (waits === undefined) return;
  waits.released = 0;
  for (const wait of waitsOf(cell)) if (!wait.isDone) wait.mayBeReleased = false;
}
