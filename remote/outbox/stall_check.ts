/**
 * Warns of actors on two nodes that wait for room in each other's mailboxes.
 *
 * The wire does not say which actor has sent a tell, so a node sees only its half of the cycle. The stage of a pipeline
 * that returns to the peer looks the same, except that it has received before it has sent. Of two actors that tell each
 * other, one has sent first, and only its node warns. That is still a guess, so it comes late and changes nothing.
 * @module
 */

import {
  type Cell,
  type Clock,
  type ClockTimer,
  scheduleInBackground,
  STUCK_AFTER_MS,
  STUCK_CHECK_MS,
  warnOfDeadlock,
} from "../../src/spi.ts";
import { PendingTell } from "./pending.ts";
import type { RemoteTarget } from "./target.ts";

/** Follows a remote actor for which a local actor's tell waits, until no message waits or the check has warned. */
export class StallCheck {
  readonly #target: RemoteTarget;
  readonly #clock: Clock;
  #timer: ClockTimer | undefined;
  #accepted = -1;
  #quietMs = 0;

  /** Creates the check, and schedules it. */
  constructor(target: RemoteTarget, clock: Clock) {
    this.#target = target;
    this.#clock = clock;
    this.#schedule();
  }

  /** Ends the check. */
  cancel(): void {
    this.#timer?.cancel();
  }

  #schedule(): void {
    this.#timer = scheduleInBackground(this.#clock, STUCK_CHECK_MS, () => this.#check());
  }

  #check(): void {
    const { id, awaitedWindow: window, outbox: { peer } } = this.#target;
    // While a window shrinks, a tell waits for hundreds of others. So the length of its wait says nothing.
    this.#quietMs = window?.accepted === this.#accepted ? this.#quietMs + STUCK_CHECK_MS : 0;
    this.#accepted = window?.accepted ?? -1;
    if (this.#quietMs < STUCK_AFTER_MS || peer === undefined) return this.#schedule();
    const sender = waitingActorsOf(this.#target).find((cell) => holdsBack(cell, peer.node, window!.serial));
    if (sender === undefined) return this.#schedule();
    const message =
      `${sender.id} waits for room at ${id}, which has accepted nothing for ${STUCK_AFTER_MS / 1_000} s, ` +
      "while its own full mailbox holds back tells from that node. If the two actors await tells to each other, they " +
      "are deadlocked: send the results to a second actor.";
    warnOfDeadlock(sender, id, message);
  }
}

/** The local actors whose current handler has a waiting tell to `target`. */
function waitingActorsOf(target: RemoteTarget): Cell[] {
  const cells = new Set<Cell>();
  for (const pending of target.queued) {
    const sender = pending instanceof PendingTell ? pending.sender : undefined;
    if (sender?.cell.isBusy && sender.cell.mailbox.taken === sender.turn) cells.add(sender.cell);
  }
  return [...cells];
}

/** Whether a tell from `node` waits for room at `cell`, and has come through a window that is younger than `serial`. */
function holdsBack(cell: Cell, node: string, serial: number): boolean {
  for (let waiter = cell.mailbox.senderQueue.first; waiter !== undefined; waiter = waiter.next) {
    if (waiter.origin?.node === node && waiter.origin.windowSerial > serial) return true;
  }
  return false;
}
