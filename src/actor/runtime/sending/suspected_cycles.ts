/**
 * Finds the cycles of tells that the wait-for graph does not show: those through a stream, a plain promise or a
 * `LateReply`, and all on a platform without async contexts, such as a browser, where most senders are unknown.
 *
 * The handler of such a cycle never ends. So a tell that it may await is a _suspect_, and is released if the handler
 * runs for another second. The handler may just be slow, so only a few further tells may follow, and twice as many
 * after each second.
 * @module
 */

import { RELEASED_MAX, STANDSTILL_MS } from "../../../base/limits.ts";
import { HAS_CONTEXTS } from "../../../base/platform/async_context.ts";
import { Deadline } from "../../../base/waiting/deadlines.ts";
import type { Cell } from "../life/cell.ts";
import { hasReached } from "./contacts.ts";
import { enveloped, typeOf } from "./envelope.ts";
import { Overflow } from "./overflow.ts";
import type { Waiter } from "./waiter.ts";
import type { WaitingSenders } from "./waiting_senders.ts";

/** How many further tells may follow the suspects after the first second. */
const FIRST_PASS = 128;

/** Notes a tell that has begun to wait. */
export function suspect(tell: Waiter): void {
  if (!HAS_CONTEXTS) tell.waitsSince = tell.to.mailbox.taken;
  const queue = tell.senderQueue!;
  // One check serves the senders of a mailbox that moves, because it looks again while any of them waits.
  if (HAS_CONTEXTS && queue.check?.isSet && !queue.overflow?.used) return;
  watch(tell.to, queue);
}

function watch(cell: Cell, queue: WaitingSenders): void {
  // While the overflow is in use, each handler may close the cycle again, and a second for each would add up.
  if (queue.check?.isPast !== false) queue.check = new SuspectCheck(cell, queue.overflow?.used ? 0 : FIRST_PASS);
  queue.check.set();
}

/** Whether the receiver's handler may await the sender of a tell. */
function mayBeAwaited({ from, to, queued, releasedBefore, waitsSince }: Waiter): boolean {
  // The tell that closes a cycle begins to wait while that handler is already running.
  if (!HAS_CONTEXTS) return waitsSince === to.mailbox.taken;
  const turn = to.loop.openTurn;
  // A hook often starts its actor's feed, and the rows of a feed wait for a handler of their own type.
  if (from === undefined || turn?.message === undefined) return false;
  if (typeOf(turn.message) === typeOf(enveloped(queued).message)) return false;
  // An older handler may be an importer's loop, or the job before the awaited one, which needs only a few tells.
  const isOlder = (from.loop.openTurn?.number ?? Infinity) < turn.number;
  return !(isOlder && releasedBefore >= RELEASED_MAX) && hasReached(to, from, turn.number);
}

/** Releases the suspects of a mailbox, if one turn of their receiver lasts until then. */
export class SuspectCheck extends Deadline {
  /** Whether the deadline has been added, and has not expired. */
  isSet = false;
  readonly #cell: Cell;
  readonly #queue: WaitingSenders;
  readonly #turn: number;
  readonly #passSize: number;

  /** Without a pass, the check does not wait. */
  constructor(cell: Cell, passSize: number) {
    super(passSize === 0 ? 0 : STANDSTILL_MS);
    this.#cell = cell;
    this.#queue = cell.mailbox.senderQueue;
    this.#turn = cell.mailbox.taken;
    this.#passSize = passSize;
  }

  /** Whether the receiver has begun another turn, or has passed its mailbox on. */
  get isPast(): boolean {
    const mailbox = this.#cell.mailboxIfAny;
    return mailbox?.taken !== this.#turn || mailbox.senderQueueIfAny !== this.#queue;
  }

  override get isDone(): boolean {
    return this.#queue.check !== this || (this.isPast && (!HAS_CONTEXTS || this.#queue.senders === 0));
  }

  set(): void {
    if (!this.isSet) this.#cell.runtime.deadlines.add(this);
    this.isSet = true;
  }

  override expire(): void {
    const cell = this.#cell;
    const queue = this.#queue;
    this.isSet = false;
    if (this.isPast) return cell.mailboxIfAny?.senderQueueIfAny === queue ? watch(cell, queue) : undefined;
    const waiting: Waiter[] = [];
    for (let at = queue.first; at !== undefined; at = at.next) if (!at.isDone && !at.isTurn) waiting.push(at);
    const next = queue.check = new SuspectCheck(cell, 2 * this.#passSize || FIRST_PASS);
    const suspects = cell.isBusy ? waiting.filter((tell) => tell.isForRoom && mayBeAwaited(tell)) : [];
    if (suspects.length === 0) return;
    const overflow = Overflow.of(cell);
    // A worker may report once more after its reply, while this turn lasts.
    const left = this.#passSize || (HAS_CONTEXTS ? RELEASED_MAX : 0);
    overflow.release(suspects, { lastTurn: this.#turn, left, covers: HAS_CONTEXTS ? mayBeAwaited : () => true });
    const unreleased = suspects.filter(({ isDone }) => !isDone);
    if (unreleased.length === 0) return;
    // Where senders are known, a mere suspicion must not cost a feed its tells.
    if (HAS_CONTEXTS) return overflow.warnOfSuspect(unreleased[0]!);
    overflow.refuseIfStuck(unreleased, [cell]);
    if (unreleased.some(({ isDone }) => !isDone)) next.set();
  }
}
