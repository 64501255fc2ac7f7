/**
 * Keeps each sender's order when an actor by key begins to drain.
 *
 * The drain refuses the waiting senders, who resend their messages to the key's next actor. A tell that was released
 * (see `overflow.ts`) cannot be resent, so it stays, and would overtake the earlier messages of its sender.
 * @module
 */

import type { Cell } from "../../actor/runtime/life/cell.ts";
import { enveloped } from "../../actor/runtime/sending/envelope.ts";
import type { Waiter } from "../../actor/runtime/sending/waiter.ts";

/** Accepts each released tell, with its sender's earlier messages. Any more could outlast the drain, and be lost. */
export function acceptReleasedTells(cell: Cell): void {
  const queue = cell.mailboxIfAny?.senderQueueIfAny;
  if (queue?.overflow === undefined) return;
  const senders = new Set<unknown>();
  const staying: Waiter[] = [];
  for (let waiter = queue.last; waiter !== undefined; waiter = waiter.previous) {
    if (waiter.isDone) senders.add(senderOf(waiter));
    if (!waiter.isTurn && senders.has(senderOf(waiter))) staying.push(waiter);
  }
  for (const waiter of staying.reverse()) queue.letIn(waiter);
}

/** Successive actors of a key count as one sender. So does all code outside of actors, and so does each other node. */
function senderOf({ origin, queued, from }: Waiter): unknown {
  return (origin ?? enveloped(queued).ask?.origin)?.channel ?? from?.id;
}
