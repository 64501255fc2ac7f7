/**
 * Keeps a full mailbox, or an ask between siblings, from stalling a restart.
 *
 * A restarting actor takes no messages until its children have ended, and a member of a restarting group takes none
 * until its siblings have ended and the older ones have started. The actors that it waits for are its _blockers_. If a
 * blocker awaits a tell to that actor's full mailbox, or to an actor that waits for it, neither can continue.
 *
 * Such a tell is _released_: its sender gets "sent" and continues, while the message keeps its place among the waiting
 * senders. So the order of messages stays, and the mailbox keeps its bound for all other senders.
 *
 * A receiver only seems to wait if it does not await its own send. It then keeps taking messages, and a batch of tells
 * to it must keep its backpressure. So `held_batch.ts` postpones the release of such a batch.
 *
 * An ask has no such way out. One that keeps a member from ending, and waits for a suspended member, fails.
 * @module
 */

import { BATCH_RELEASED_AFTER_MS, RELEASED_MAX } from "../../../base/limits.ts";
import type { Cell } from "../life/cell.ts";
import { closedErrorOf, isBelow, PendingAsk } from "./ask.ts";
import { HeldBatch } from "./held_batch.ts";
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
      const waits = cell.mailboxIfAny?.waits;
      if (!cell.isBusy || waits === undefined || waits.released >= RELEASED_MAX) continue;
      for (const wait of waitsOf(cell)) if (isReleasable(wait)) tells.push(wait);
    }
  }
  return tells;
}

/** Releases the tells of `blockers` whose receiver waits for these blockers. */
export function releaseTellsOf(blockers: readonly Cell[]): void {
  for (const [to, tells] of Map.groupBy(releasableTellsOf(blockers), ({ to }) => to)) {
    if (!waitsFor(to, blockers)) continue;
    const isUndecided = mayOnlySeemToWait(to, blockers);
    for (const [sender, batch] of Map.groupBy(tells, ({ from }) => from!)) {
      const waits = sender.mailbox.waits!;
      if (isUndecided && batch.length > RELEASED_MAX && HeldBatch.isAffordableFor(sender)) {
        // The batch counts as released, so that no later search walks through it again.
        waits.released += batch.length;
        new HeldBatch(sender, to, batch).check();
      } else {
        for (const tell of batch) if (to.mailbox.senderQueue.release(tell)) waits.released++;
      }
    }
  }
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

/** Whether a receiver may yet turn out not to await the sends through which it waits for `blockers`. */
function mayOnlySeemToWait(receiver: Cell, blockers: readonly Cell[]): boolean {
  if (blockersOf(receiver) !== undefined) return false;
  // A send with a short timeout ends before the delay does, so the delay cannot show whether the receiver awaits it.
  const shortWaits = waitsOf(receiver).filter(({ isDone, timeoutMs }) =>
    !isDone && timeoutMs <= BATCH_RELEASED_AFTER_MS
  );
  return !shortWaits.some(({ to }) => waitsFor(to, blockers));
}

/** Whether an actor waits for `blockers`, directly or through other handlers and restarts. */
function waitsFor(start: Cell, blockers: readonly Cell[]): boolean {
  const reached = new Set([start]);
  for (const cell of reached) {
    const own = blockersOf(cell);
    if (own === blockers) return true;
    for (const blocker of own ?? []) reached.add(blocker);
    for (const { to, isDone } of cell.isBusy ? waitsOf(cell) : []) if (!isDone) reached.add(to);
  }
  return false;
}
