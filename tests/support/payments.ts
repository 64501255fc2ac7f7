// Payments between durable accounts. Each is derived from its id alone, so a new process can continue after a kill, and
// the expected final balances can be computed.

import type { Message } from "@cinema/cinema";
import { Collection, DurableActor, type DurableContext, type Entity, entity } from "@cinema/cinema/durable";

const ACCOUNTS = 40;

/** Payments that a process makes at a time. */
export const AT_A_TIME = 50;

/** The argument of `payments_process.ts`. */
export interface Shift {
  readonly path: string;
  readonly durability: "power-cut" | "crash";
  /** Payments with an unknown outcome, which are retried with the same idempotency keys. */
  readonly again: readonly number[];
  /** The id of the first new payment. If undefined, the process only retries, and then reads all accounts. */
  readonly next: number | undefined;
}

/** An account's totals. `sum` is a checksum of the payment ids, so that a duplicate cannot hide a lost payment. */
export interface Book {
  cents: number;
  paid: number;
  received: number;
  sum: number;
}

export interface Pay extends Message<number> {
  readonly type: "pay";
  readonly id: number;
}
export interface Receive extends Message {
  readonly type: "receive";
  readonly id: number;
}
export interface Read extends Message<Book> {
  readonly type: "read";
}
export type AccountMessage = Pay | Receive | Read;

/** A payment: who pays, who gets it, and how much. */
export interface Payment {
  readonly from: string;
  readonly to: string;
  readonly cents: number;
}

/** Hashes an integer. */
function mixed(n: number): number {
  let h = Math.imul(n + 1, 0x9e3779b1);
  h = Math.imul(h ^ (h >>> 15), 0x85ebca77);
  return (h ^ (h >>> 13)) >>> 0;
}

/** Derives a payment from its id. */
export function paymentOf(id: number): Payment {
  const [from, to] = [mixed(id) % ACCOUNTS, mixed(-id - 2) % ACCOUNTS];
  return { from: `${from}`, to: `${to}`, cents: 1 + mixed(id + 7) % 1_000 };
}

/** Applies the debit or the credit of a payment to an account. */
function enter(book: Book, id: number, isPayer: boolean): void {
  const { cents } = paymentOf(id);
  book.cents += isPayer ? -cents : cents;
  if (isPayer) book.paid++;
  else book.received++;
  book.sum = (book.sum + mixed(2 * id + (isPayer ? 0 : 1))) >>> 0;
}

const empty = (): Book => ({ cents: 0, paid: 0, received: 0, sum: 0 });

/** An account's payments in two collections: one has all of them, and one is cleared at every 64th. */
class Entries {
  readonly #all: Collection<[string, number], number>;
  readonly #recent: Collection<number, null>;

  constructor(account: PlainAccount | KeptAccount) {
    this.#all = new Collection<[string, number], number>(account, "all");
    this.#recent = new Collection<number, null>(account, "recent");
  }
  add(side: "paid" | "received", id: number, { paid, received }: Book): void {
    this.#all.set([side, id], (this.#all.get([side, id]) ?? 0) + 1);
    if ((paid + received) % 64 === 0) this.#recent.clear();
    else this.#recent.set(paid + received, null);
  }
  /** Returns the account's totals, and throws if the row counts disagree with them. */
  check({ cents, paid, received, sum }: Book): Book {
    const count = paid + received;
    const recent = this.#recent.range({ limit: 100 }).length;
    if (this.#all.size === count && recent === count % 64) return { cents, paid, received, sum };
    throw new Error(`${count} payments have left ${this.#all.size} and ${recent} rows`);
  }
}

/** Accounts whose state is plain. */
export const Plain: Entity<AccountMessage> = entity<AccountMessage>("plain");
export class PlainAccount extends DurableActor<AccountMessage, Book> {
  readonly #entries: Entries = new Entries(this);
  constructor() {
    super(empty());
  }
  pay({ id }: Pay, ctx: DurableContext<AccountMessage>): number {
    ctx.tell(Plain, paymentOf(id).to, { type: "receive", id });
    enter(this.state, id, true);
    this.#entries.add("paid", id, this.state);
    return id;
  }
  receive({ id }: Receive): void {
    enter(this.state, id, false);
    this.#entries.add("received", id, this.state);
  }
  read(): Book {
    return this.#entries.check(this.state);
  }
}

/** The state of an event-sourced account. */
export class History {
  cents = 0;
  paid = 0;
  received = 0;
  sum = 0;
  sent({ id }: { id: number }): void {
    enter(this, id, true);
  }
  got({ id }: { id: number }): void {
    enter(this, id, false);
  }
}
export const Kept: Entity<AccountMessage> = entity<AccountMessage>("kept");
export class KeptAccount extends DurableActor<AccountMessage, History> {
  readonly #entries: Entries = new Entries(this);
  constructor() {
    super(new History());
  }
  pay({ id }: Pay, ctx: DurableContext<AccountMessage>): number {
    ctx.tell(Kept, paymentOf(id).to, { type: "receive", id });
    this.persist({ type: "sent", id });
    this.#entries.add("paid", id, this.state);
    return id;
  }
  receive({ id }: Receive): void {
    this.persist({ type: "got", id });
    this.#entries.add("received", id, this.state);
  }
  read(): Book {
    return this.#entries.check(this.state);
  }
}

/** Which kind of account a payment is for. */
export function kindOf(id: number): typeof Plain {
  return id % 2 === 0 ? Plain : Kept;
}

/** What every account must have after the payments 0 to `count - 1`, by kind and key. */
export function booksAfter(count: number): Record<string, Book> {
  const books: Record<string, Book> = {};
  for (const { name } of [Plain, Kept]) {
    for (let key = 0; key < ACCOUNTS; key++) books[`${name}/${key}`] = empty();
  }
  for (let id = 0; id < count; id++) {
    const { from, to } = paymentOf(id);
    enter(books[`${kindOf(id).name}/${from}`]!, id, true);
    enter(books[`${kindOf(id).name}/${to}`]!, id, false);
  }
  return books;
}
