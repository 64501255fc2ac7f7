/**
 * Whom to gossip with, and when.
 * @module
 */

import { backoffMs, type Random } from "../../src/actor/spi.ts";
import {
  CANDIDATE_MS,
  CANDIDATES_MAX,
  DOUBTFUL_EXCHANGES_MAX,
  FORGET_MS,
  RETRY_MAX_MS,
  STEADY_EXCHANGES_MAX,
} from "./limits.ts";

/** How contacts are kept. */
export interface ContactsOptions {
  /** Ms between two exchanges with one peer. */
  readonly intervalMs: number;
  /** The source of jitter for that interval. */
  readonly random: Random;
  /** The maximum number of candidates: addresses that are neither seeds nor pinned. */
  readonly candidatesMax?: number;
}

interface Contact {
  readonly addr: string;
  /** Whether the operator configured this address. Seeds never expire. */
  isSeed: boolean;
  /** Whether the address belongs to a peer that is not Down. Once it has answered, it is retried without backoff. */
  isPinned: boolean;
  /** Whether it has answered once. */
  isProven: boolean;
  isBusy: boolean;
  failures: number;
  startedAt: number;
  dueAt: number;
  namedAt: number;
}

/**
 * The addresses to gossip with. Concurrent exchanges are limited in two groups: one for addresses that answered last
 * time, and one for the rest. Unresponsive addresses therefore delay only each other.
 */
export class Contacts {
  readonly #options: ContactsOptions;
  readonly #contacts: Map<string, Contact> = new Map();
  #candidates = 0;

  /** Creates a table without contacts. */
  constructor(options: ContactsOptions) {
    this.#options = options;
  }

  /** How many addresses there are. */
  get size(): number {
    return this.#contacts.size;
  }

  /** Whether the operator configured this address. */
  isSeed(addr: string): boolean {
    return this.#contacts.get(addr)?.isSeed === true;
  }

  /** Adds an address configured by the operator. */
  seed(addr: string, now: number): void {
    this.#change(addr, now, (contact) => contact.isSeed = true);
  }

  /** Marks an address as belonging to a peer that is not Down. */
  pin(addr: string, now: number): void {
    this.#change(addr, now, (contact) => contact.isPinned = true);
  }

  /** Unpins an address whose peer is Down or has moved. */
  unpin(addr: string, now: number): void {
    if (!this.#contacts.has(addr)) return;
    this.#change(addr, now, (contact) => {
      contact.isPinned = false;
      // Restart the backoff.
      contact.failures = Math.min(contact.failures, 1);
    });
  }

  /** Adds an address learned from gossip. Returns false if there are too many candidates. */
  report(addr: string, now: number): boolean {
    const { candidatesMax = CANDIDATES_MAX } = this.#options;
    if (!this.#contacts.has(addr) && this.#candidates >= candidatesMax) return false;
    this.#change(addr, now, () => {});
    return true;
  }

  /** Removes an address. */
  drop(addr: string): void {
    const contact = this.#contacts.get(addr);
    if (contact === undefined) return;
    if (isCandidate(contact)) this.#candidates--;
    this.#contacts.delete(addr);
  }

  /** Returns the addresses that are due, longest overdue first. Each stays busy until `answered` or `failed`. */
  due(now: number): string[] {
    const waiting: Contact[] = [];
    const room = { steady: STEADY_EXCHANGES_MAX, doubtful: DOUBTFUL_EXCHANGES_MAX };
    for (const contact of this.#contacts.values()) {
      if (contact.isBusy) room[standingOf(contact)]--;
      else if (contact.dueAt <= now) waiting.push(contact);
    }
    waiting.sort((a, b) => a.dueAt - b.dueAt);
    const due = waiting.filter((contact) => room[standingOf(contact)]-- > 0);
    for (const contact of due) {
      contact.isBusy = true;
      contact.startedAt = now;
    }
    return due.map(({ addr }) => addr);
  }

  /** Records a successful exchange. */
  answered(addr: string, now: number): void {
    const contact = this.#contacts.get(addr);
    if (contact === undefined) return;
    contact.isBusy = false;
    contact.isProven = true;
    contact.failures = 0;
    contact.namedAt = now;
    this.#plan(contact, this.#options.intervalMs);
  }

  /** Records a failed exchange. */
  failed(addr: string): void {
    const contact = this.#contacts.get(addr);
    if (contact === undefined) return;
    contact.isBusy = false;
    contact.failures++;
    const { intervalMs } = this.#options;
    const retryMs = backoffMs(contact.failures, { minMs: 2 * intervalMs, maxMs: Math.max(intervalMs, RETRY_MAX_MS) });
    this.#plan(contact, contact.isPinned && contact.isProven ? intervalMs : retryMs);
  }

  /** Forgets addresses that no peer has reported for a long time. */
  expire(now: number): void {
    for (const [addr, { isSeed, isPinned, isProven, namedAt }] of this.#contacts) {
      const keepMs = isProven ? FORGET_MS : CANDIDATE_MS;
      if (!isSeed && !isPinned && now - namedAt >= keepMs) this.drop(addr);
    }
  }

  /** Schedules the next exchange from the start of the last. Jitter spreads out nodes that started together. */
  #plan(contact: Contact, delayMs: number): void {
    contact.dueAt = contact.startedAt + delayMs * (0.9 + 0.2 * this.#options.random.next());
  }

  #change(addr: string, now: number, change: (contact: Contact) => void): void {
    let contact = this.#contacts.get(addr);
    if (contact === undefined) {
      contact = newContact(addr, now);
      this.#contacts.set(addr, contact);
    } else if (isCandidate(contact)) this.#candidates--;
    contact.namedAt = now;
    change(contact);
    if (isCandidate(contact)) this.#candidates++;
  }
}

function newContact(addr: string, now: number): Contact {
  const flags = { isSeed: false, isPinned: false, isProven: false, isBusy: false };
  return { addr, ...flags, failures: 0, startedAt: now, dueAt: now, namedAt: now };
}

function isCandidate({ isSeed, isPinned }: Contact): boolean {
  return !isSeed && !isPinned;
}

function standingOf({ isProven, failures }: Contact): "steady" | "doubtful" {
  return isProven && failures === 0 ? "steady" : "doubtful";
}
