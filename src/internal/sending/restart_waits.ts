/**
 * Keeps a full mailbox from stalling a restart.
 *
 * A restarting actor takes no messages until its children have ended, and a member of a restarting group takes none
 * until its siblings have ended and the older ones have started. The actors that it waits for are its _blockers_. If a
 * blocker awaits a tell to that actor's full mailbox, or to an actor that waits for it, neither can continue.
 *
 * Such a tell is _released_: its sender gets "sent" and continues, while the message keeps its place among the waiting
 * senders. So the order of messages stays, and the mailbox keeps its bound for all other senders.
 *
 * A receiver only seems to wait if it does not await its own send. It then keeps taking messages, and a batch of tells
 * to it must keep its back-pressure. So a batch is released only when the receiver's handler has run for a while,
 * or when the sender's stop timeout comes near.
 * @module
 */

import { BATCH_RELEASED_AFTER_MS, RELEASED_MAX } from "../../limits.ts";
import type { Cell } from "../life/cell.ts";
import { Deadline } from "../waiting/deadlines.ts";
import { isReleasable, type TellBatch, waitsOf } from "./waits.ts";

/** The children or siblings that must end or start before `cell` continues. Suspended siblings share one array. */
export function blockersOf(cell: Cell): readonly Cell[] | undefined {
  const { control } = cell.loop;
  if (control === undefined) return undefined;
  const siblings = cell.isAlive && control.suspension ? cell.parent!.childrenIfAny : undefined;
  return cell.childrenIfAny?.ending ?? siblings?.ending ?? siblings?.group?.awaited;
}

/** The waiting tells of these actors and, recursively, of their blockers, as far as they may be released. */
export function releasableBatchesOf(cells: readonly Cell[]): TellBatch[] {
  const batches: TellBatch[] = [];
  // Iterating over a set also visits items that are added meanwhile.
  const lists = new Set([cells]);
  for (const list of lists) {
    for (const cell of list) {
      const blockers = blockersOf(cell);
      if (blockers !== undefined) lists.add(blockers);
      for (const batch of ownBatchesOf(cell)) if (hasMoreThan(0, batch)) batches.push(batch);
    }
  }
  return batches;
}

/** The batches of an actor's current handler or hook. One that was held back does not fall under the limit of tells. */
function ownBatchesOf(cell: Cell): readonly TellBatch[] {
  const waits = cell.mailboxIfAny?.waits;
  if (!cell.isBusy || waits === undefined) return [];
  const { released, heldBack } = waits;
  if (released < RELEASED_MAX) return waits.batchesOf(cell.mailbox.taken);
  return heldBack?.size ? waits.batchesOf(cell.mailbox.taken).filter(({ receiver }) => heldBack.has(receiver)) : [];
}

/**
 * Releases the tells of `blockers` whose receiver waits for these blockers. Returns the receivers that may only seem to
 * wait, and for which a batch was therefore held back. The caller must repeat the search from them.
 */
export function releaseTellsOf(blockers: readonly Cell[]): Set<Cell> {
  const undecided = new Set<Cell>();
  for (const [receiver, batches] of Map.groupBy(releasableBatchesOf(blockers), ({ receiver }) => receiver)) {
    if (!waitsFor(receiver, blockers)) continue;
    const isUndecided = mayOnlySeemToWait(receiver, blockers);
    for (const batch of batches) {
      if (isUndecided && hasMoreThan(RELEASED_MAX, batch) && canAffordDelay(batch.sender)) {
        undecided.add(receiver);
        holdBack(batch);
      } else release(batch);
    }
  }
  return undecided;
}

/** Whether more than `count` tells of a batch still wait. It counts from the end, because the oldest leave first. */
function hasMoreThan(count: number, { tells }: TellBatch): boolean {
  let waiting = 0;
  return tells.findLast((tell) => isReleasable(tell) && ++waiting > count) !== undefined;
}

function release({ sender, receiver, tells }: TellBatch): void {
  const waits = sender.mailbox.waits!;
  waits.heldBack?.delete(receiver);
  for (const tell of tells.filter(isReleasable)) if (receiver.mailbox.senderQueue.release(tell)) waits.released++;
}

/** Releases a batch that was held back, when its sender has waited for half of the stop timeout that it had left. */
class DelayLimit extends Deadline {
  readonly #batch: TellBatch;
  readonly #turn: number;

  constructor(batch: TellBatch) {
    super(batch.sender.handlerWait.leftMs / 2);
    this.#batch = batch;
    this.#turn = batch.sender.mailbox.taken;
  }

  override get isDone(): boolean {
    return this.#batch.sender.mailbox.taken !== this.#turn || !hasMoreThan(0, this.#batch);
  }

  override expire(): void {
    release(this.#batch);
  }
}

/** Keeps a batch waiting. A stopping sender gets a deadline, or the rest of its hook would be abandoned. */
function holdBack(batch: TellBatch): void {
  const { sender, receiver } = batch;
  const waits = sender.mailbox.waits!;
  waits.heldBack ??= new Set();
  waits.heldBack.add(receiver);
  if (batch.hasDeadline || sender.handlerWait.leftMs === Infinity) return;
  batch.hasDeadline = true;
  sender.runtime.deadlines.add(new DelayLimit(batch));
}

/** Whether a receiver may yet turn out not to await the sends through which it waits for `blockers`. */
function mayOnlySeemToWait(receiver: Cell, blockers: readonly Cell[]): boolean {
  if (blockersOf(receiver) !== undefined || receiver.busyMs! >= BATCH_RELEASED_AFTER_MS) return false;
  // A send with a short timeout ends before the delay does, so the delay cannot show whether the receiver awaits it.
  const shortWaits = waitsOf(receiver).filter(({ isDone, timeoutMs }) =>
    !isDone && timeoutMs <= BATCH_RELEASED_AFTER_MS
  );
  return !shortWaits.some(({ to }) => waitsFor(to, blockers));
}

/** Whether a sender's stop timeout outlasts the delay of its batch. The factor leaves time for a late timer. */
function canAffordDelay(sender: Cell): boolean {
  return sender.handlerWait.leftMs > 2 * BATCH_RELEASED_AFTER_MS;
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
