/**
 * Which actors have sent to which. A handler may await a stream, a plain promise or a `LateReply`, which the wait-for
 * graph does not show. But it has then _reached_ the actor that it awaits: it has spawned or stopped that actor or sent
 * it a message, directly or through others.
 *
 * Both ends cache their latest contact, so most messages cost a comparison and a store. The contacts are read only
 * while a handler stands still; see `suspected_cycles.ts`.
 * @module
 */

import type { Cell } from "../life/cell.ts";
import { latestTurn } from "./sender.ts";

/** How many new senders an actor collects before it forgets old ones. A contact takes about 100 bytes. */
const NEW_SENDERS = { min: 8, max: 64 } as const;

/** While the actors of this thread have fewer senders in all, those that live are not forgotten: about 5 MB. */
const KEPT_SENDERS_MAX = 50_000;

let senderCount = 0;

/** The messages of one actor to another. */
interface Contact {
  readonly from: Contacts;
  /** Undefined once the receiver has forgotten the contact. */
  to: Contacts | undefined;
  /** The {@linkcode latestTurn} at the last message. */
  sentIn: number;
}

/** The contacts of one actor. Others refer to this object instead of the cell, which they must not keep in memory. */
export class Contacts {
  /** Undefined once the actor has ended. */
  cell: Cell | undefined;
  lastSent: Contact | undefined;
  lastReceived: Contact | undefined;
  /** The contacts as a receiver, once there are several. */
  senders: Senders | undefined;

  constructor(cell: Cell) {
    if (cell.terminated === undefined) this.cell = cell;
  }

  /** Returns the contact with a sender, which is added if it is new. */
  contactWith(from: Contacts): Contact {
    if (this.lastReceived === undefined) this.lastReceived = { from, to: this, sentIn: 0 };
    if (this.lastReceived.from !== from) {
      this.senders ??= new Senders(this.lastReceived);
      this.lastReceived = this.senders.get(from) ?? this.senders.add({ from, to: this, sentIn: 0 });
    }
    if (from.cell !== undefined) from.lastSent = this.lastReceived;
    return this.lastReceived;
  }

  /**
   * Called when the actor has ended. It may have passed on the work of its last sender, so that contact stays. Only a
   * living sender counts, or actors that each spawn a successor would form an endless chain.
   */
  end(): void {
    if (this.lastReceived?.from.cell === undefined) this.lastReceived = undefined;
    senderCount -= this.senders?.size ?? 0;
    this.cell = this.lastSent = this.senders = undefined;
  }
}

/** The contacts of a receiver, by sender. */
class Senders extends Map<Contacts, Contact> {
  #pruneAt: number = NEW_SENDERS.min;
  #prunedIn = latestTurn();

  constructor(first: Contact) {
    super();
    this.add(first);
  }

  add(contact: Contact): Contact {
    // The backlog postpones the pruning, because a contact is needed at least until its message is handled.
    const mailbox = contact.to!.cell?.mailboxIfAny;
    if (this.size >= this.#pruneAt + (mailbox ? mailbox.queued + mailbox.waitingMessages : 0)) this.#prune();
    this.set(contact.from, contact);
    senderCount++;
    return contact;
  }

  /** Forgets the contacts that were not used since the last pruning, unless they must be kept. */
  #prune(): void {
    let keptCount = 0;
    for (const contact of this.values()) {
      if (mustKeep(contact)) keptCount++;
      else if (contact.sentIn < this.#prunedIn) {
        this.delete(contact.from);
        senderCount--;
        contact.to = undefined;
      }
    }
    this.#pruneAt = this.size + Math.max(NEW_SENDERS.min, Math.min(this.size, NEW_SENDERS.max), keptCount);
    this.#prunedIn = latestTurn();
  }
}

/** Whether a contact with a living sender fits, is its latest, or was used during the handler that it still runs. */
function mustKeep(contact: Contact): boolean {
  const { cell, lastSent } = contact.from;
  if (cell === undefined) return false;
  if (senderCount < KEPT_SENDERS_MAX || lastSent === contact) return true;
  return contact.sentIn >= (cell.loop.openTurn?.number ?? Infinity);
}

/** Notes that `sender` sends a message to `receiver`, has spawned it, or waits for its end. */
export function noteContact(sender: Cell, receiver: Cell): void {
  const from = sender.contacts ??= new Contacts(sender);
  const to = receiver.contacts ??= new Contacts(receiver);
  const contact = from.lastSent?.to === to ? from.lastSent : to.contactWith(from);
  contact.sentIn = latestTurn();
}

/** The actors that an actor has reached since a turn. The results are cached, so they may soon be out of date. */
export class Reach {
  readonly #since: number;
  readonly #known: Map<Contacts, boolean> = new Map();

  constructor({ contacts }: Cell, since: number) {
    this.#since = since;
    // A handler that has sent nothing, as in most outages, needs no search.
    if ((contacts?.lastSent?.sentIn ?? -1) >= since) this.#known.set(contacts!, true);
  }

  /** Whether contacts lead from the start to `cell` that were all used since the turn. */
  includes({ contacts }: Cell): boolean {
    if (contacts === undefined || this.#known.size === 0) return false;
    return this.#known.get(contacts) ?? this.#search(contacts);
  }

  /** Searches backwards, from receivers to their senders. */
  #search(end: Contacts): boolean {
    const known = this.#known;
    const receiverOf = new Map<Contacts, Contacts | undefined>([[end, undefined]]);
    // Iterating over a map also visits entries that are added meanwhile.
    for (const to of receiverOf.keys()) {
      for (const contact of to.senders?.values() ?? [to.lastReceived]) {
        if (contact === undefined || contact.sentIn < this.#since || receiverOf.has(contact.from)) continue;
        const isReached = known.get(contact.from);
        if (isReached === undefined) receiverOf.set(contact.from, to);
        if (!isReached) continue;
        for (let at: Contacts | undefined = to; at !== undefined; at = receiverOf.get(at)) known.set(at, true);
        return true;
      }
    }
    for (const unreached of receiverOf.keys()) known.set(unreached, false);
    return false;
  }
}
