/**
 * Chooses the tells of a cycle to release, so that the cycle moves and its producer keeps its backpressure.
 *
 * While all handlers of the cycle send few tells, all are released, and so they keep pace with each other. A handler
 * that sends more is a producer. It keeps waiting, and only the tell that waits for the producer is released.
 *
 * A producer waits for one of its workers at a time, and the others, which are in no cycle then, would stand still in
 * front of its full mailbox. So an actor that was released may go on telling a producer, to the end of its backlog.
 * @module
 */

import { MAILBOX_CAPACITY } from "../../../base/limits.ts";
import { Overflow } from "./overflow.ts";
import type { Waiter } from "./waiter.ts";
import { releasedOf, type Wait, waitsOf } from "./waits.ts";

/** How many tells of a handler are released before it counts as a producer. */
const SHARE_MIN = MAILBOX_CAPACITY;

/** Which further tells of a sender are released without another search. */
interface PassRules {
  /** The other tells of a cycle with a producer. While one waits, the sender's later handlers would close it too. */
  readonly rest: readonly Waiter[];
  readonly allows: (tell: Waiter) => boolean;
  /** How many tells of one handler. */
  readonly share: number;
  /** For how many further turns of the receiver. */
  readonly turns: number;
}

/**
 * Releases tells of a cycle, which lists its waits in order, as far as `allows` lets it. Returns one of the released
 * tells, or undefined if none fits.
 */
export function breakCycle(cycle: readonly Wait[], allows: (tell: Waiter) => boolean = () => true): Wait | undefined {
  const tells = cycle.filter(isForRoom).filter((tell) => allows(tell) && Overflow.of(tell.to).fits(tell));
  const counts = tells.map((tell) => releasedOf(tell.from!) + tellsLike(tell).length);
  const most = counts.reduce((a, b) => Math.max(a, b), 0);
  if (tells.length > 1 && most <= SHARE_MIN) {
    // A pass outlasts its receiver's turn, or the other actors would get ahead with each tell of one handler.
    for (const tell of tells) release(tell, { rest: [], allows, share: SHARE_MIN, turns: SHARE_MIN });
    return tells[0];
  }
  // The tell before the producer's own is the one that waits for the producer. A single tell is its own predecessor.
  const tell = tells.at(counts.indexOf(most) - 1);
  if (tell === undefined) return undefined;
  // Two producers take turns, and doubling their shares keeps the searches few.
  const share = tells.length > 1 ? 2 * most : Infinity;
  // A batch keeps the cycle closed until its newest tell has room.
  const rest = cycle.filter(isForRoom).filter((other) => other !== tell).map((other) =>
    tellsLike(other).at(-1) ?? other
  );
  release(tell, { rest, allows, share, turns: 0 });
  if (tells.length > 1) Overflow.of(tell.to).noteProducer();
  return tell;
}

/** The waiting tells of the same handler to the same mailbox as `tell`, including that one. */
export function tellsLike({ from, to }: Waiter): Waiter[] {
  return waitsOf(from!).filter(isForRoom).filter((tell) => tell.to === to && !tell.isDone);
}

/** Releases a handler's tells to one mailbox, and gives their sender a pass. */
function release(tell: Waiter, { rest, allows, share, turns }: PassRules): void {
  const from = tell.from!;
  const turn = from.mailbox.taken;
  const overflow = Overflow.of(tell.to);
  // The backlog includes the producer's share of released tells, which may be yet to come.
  const backlogEnd = turn + from.queued + SHARE_MIN;
  const shareNow = (): number => {
    if (from.mailbox.taken === turn || rest.some(({ isDone }) => !isDone)) return share;
    return overflow.isOfProducer && from.mailbox.taken <= backlogEnd ? SHARE_MIN : 0;
  };
  overflow.release(tellsLike(tell).filter(allows), {
    sender: from,
    lastTurn: tell.to.mailbox.taken + turns,
    left: Infinity,
    covers: (next) => allows(next) && next.releasedBefore < shareNow(),
  });
}

function isForRoom(wait: Wait): wait is Waiter {
  return wait.isForRoom;
}
