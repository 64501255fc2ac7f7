/**
 * Who has sent to whom. A handler may await a stream, a plain promise or a `LateReply`, which the wait-for graph does
 * not show. But it has then _reached_ the actor that it awaits: it has spawned it or sent it a message, directly or
 * through others.
 *
 * Both ends keep their latest contact at hand, so most messages cost a comparison and a store. The contacts are read
 * only when a tell has stood still.
 * @module
 */

import { MAILBOX_CAPACITY } from "../../../base/limits.ts";
import type { Cell } from "../life/cell.ts";
import { latestTurn } from "./sender.ts";

/** The messages of one actor to another. */
export interface Contact {
  readonly from: Cell;
  /** Undefined once the receiver has forgotten the contact. */
  to: Cell | undefined;
  /** The {@linkcode latestTurn} at the last message. */
  sentIn: number;
}

/** The contacts of an actor that has had several senders. */
export class Senders extends Map<Cell, Contact> {
  #pruneAt = MAILBOX_CAPACITY;
  #prunedIn = latestTurn();

  /** Adds a contact. Whenever their number has doubled, forgets those that were not used meanwhile. */
  add(contact: Contact): void {
    if (this.set(contact.from, contact).size < this.#pruneAt) return;
    for (const old of this.values()) if (old.sentIn < this.#prunedIn && this.delete(old.from)) old.to = undefined;
    this.#pruneAt = Math.max(MAILBOX_CAPACITY, 2 * this.size);
    this.#prunedIn = latestTurn();
  }
}

/** Notes that `from` sends a message to `to`, or has spawned it. */
export function noteContact(from: Cell, to: Cell): void {
  const { lastSent } = from;
  const { lastReceived } = to;
  const contact = lastSent?.to === to ? lastSent : lastReceived?.from === from ? lastReceived : contactOf(from, to);
  contact.sentIn = latestTurn();
}

function contactOf(from: Cell, to: Cell): Contact {
  const { lastReceived } = to;
  if (lastReceived !== undefined && to.senders === undefined) (to.senders = new Senders()).add(lastReceived);
  const known = to.senders?.get(from);
  const contact = known ?? { from, to, sentIn: latestTurn() };
  if (known === undefined) to.senders?.add(contact);
  // Work that an ended actor has started may still send, and must not make it refer to others again.
  if (from.terminated === undefined) from.lastSent = contact;
  return to.lastReceived = contact;
}

/** Whether messages lead from `from` to `to` that were all sent in the turn `since` or later. */
export function hasReached(from: Cell, to: Cell, since: number): boolean {
  const upstream = new Set([to]);
  // Iterating over a set also visits items that are added meanwhile.
  for (const { senders, lastReceived } of upstream) {
    for (const contact of senders?.values() ?? [lastReceived]) {
      if (contact === undefined || contact.sentIn < since) continue;
      if (contact.from === from) return true;
      upstream.add(contact.from);
    }
  }
  return false;
}
