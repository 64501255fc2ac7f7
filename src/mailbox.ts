/**
 * The mailbox: a queue under a high-water mark, read as a `ReadableStream` of batches, and the senders that wait for
 * room.
 * @module
 */

import type { SendResult } from "./addr.ts";
import type { Ask } from "./internal/ask.ts";
import type { Cell } from "./internal/cell.ts";
import { checkNumber } from "./internal/check_number.ts";
import type { Abortable, AbortListener } from "./internal/abort_listeners.ts";
import { Deadline, type Deadlines } from "./internal/deadlines.ts";
import { isWaiting, type Wait, type Waits } from "./internal/deadlocks.ts";
import type { Incarnation } from "./internal/incarnation.ts";
import type { Ticket } from "./internal/instrument.ts";
import { Queue } from "./internal/queue.ts";
import type { Resumable } from "./internal/scheduler.ts";
import { BLOCKED_AFTER_MS, MAILBOX_CAPACITY, WAITING_MAX } from "./limits.ts";
import type { AnyMessage } from "./message.ts";

/**
 * How large a mailbox is. A message counts from the moment it is taken until its handler starts. Stop requests, notices
 * and timers are never refused and never counted.
 *
 * @typeParam M The messages of the actor.
 *
 * @example
 * ```ts
 * import { Actor, ActorSystem, type MailboxOptions, type Message } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * interface Chunk extends Message {
 *   type: "chunk";
 *   bytes: Uint8Array;
 * }
 * class Sink extends Actor<Chunk> {
 *   chunk(): void {}
 * }
 * const options: MailboxOptions<Chunk> = {
 *   mailbox: { highWaterMark: 1_024, size: ({ bytes }) => bytes.byteLength },
 * };
 *
 * await using system = new ActorSystem();
 * const sink = system.spawn(() => new Sink(), options);
 * sink.trySend({ type: "chunk", bytes: new Uint8Array(1_000) });
 * assertEquals(sink.desiredSize, 24); // bytes
 * ```
 */
export interface MailboxOptions<in M extends AnyMessage> {
  /**
   * How many messages the mailbox holds: short for `mailbox: new CountQueuingStrategy({ highWaterMark: capacity })`, so
   * it cannot be given together with `mailbox`. It must be > 0; `Infinity` means no bound.
   *
   * @default {256}
   */
  readonly capacity?: number;
  /**
   * Any queuing strategy, so that a mailbox can be bounded in bytes. Its `size` is asked once for each message and must
   * give a finite number >= 0, or the message is `"refused"`; without `size`, messages are counted. Its `highWaterMark`
   * is the bound; without it, that is 256. A message is taken while there is any room, so the bound is passed by at
   * most one message.
   */
  readonly mailbox?: QueuingStrategy<M>;
  /**
   * How many senders may wait for room; to further ones the mailbox is `"full"`. It must be >= 0; with `0` nobody
   * waits. As many messages may be taken over the bound where actors would wait for each other for ever otherwise. With
   * the default, an actor whose handler waits for nothing else is never one sender too many.
   *
   * @default {10_000}
   */
  readonly maxWaiting?: number;
}

/** Checks the options, so that a wrong one is an error of whoever spawns. */
export function checkMailboxOptions(options: MailboxOptions<never>): void {
  const { capacity, mailbox, maxWaiting } = options;
  if (capacity !== undefined && mailbox !== undefined) {
    throw new TypeError("Cannot use both capacity and mailbox: capacity is short for a mailbox strategy");
  }
  if (mailbox?.size !== undefined && typeof mailbox.size !== "function") {
    throw new TypeError("Cannot create a mailbox: size of its strategy must be a function");
  }
  const mark = capacity ?? mailbox?.highWaterMark;
  if (mark !== undefined) {
    checkNumber(capacity === undefined ? "highWaterMark" : "capacity", mark, { above: 0, orInfinity: true });
  }
  if (maxWaiting !== undefined) checkNumber("maxWaiting", maxWaiting, { orInfinity: true });
}

/** The high-water mark of a mailbox with these options. */
export function markOf({ capacity, mailbox }: MailboxOptions<never>): number {
  return capacity ?? mailbox?.highWaterMark ?? MAILBOX_CAPACITY;
}

/** The type of what may be no message at all, or whose `type` may not be readable: only to name it in an error. */
export function typeOf(message: unknown): string {
  try {
    return String((message as AnyMessage | null | undefined)?.type);
  } catch {
    return "(unreadable)";
  }
}

/** Work of the runtime that runs as a turn of the actor: a timer's tick, a stream's item, a termination notice. */
export interface Turn {
  /** Does the work; what it throws is a failure of the actor. */
  run(incarnation: Incarnation): unknown;
  /** Whether there is nothing to do any more: the tick of a timer that was cancelled. */
  readonly isVoid?: boolean;
  /** It will never run: its actor has ended. */
  readonly discarded?: (() => void) | undefined;
}

/**
 * What the runtime puts into a mailbox: a message with what is known of it, or a turn. Everything else in there is a
 * message as it was sent. No fields here: an object whose base class has some takes twice as long to make.
 */
export abstract class Wrapper {
  /** The message, where there is one. */
  abstract readonly message: AnyMessage | undefined;
  /** How much of the mailbox it takes; 0 for a turn. */
  abstract readonly size: number;
  /** Who waits for the reply. */
  abstract readonly ask: Ask | undefined;
  /** What to run instead of a handler. */
  abstract readonly turn: Turn | undefined;
}

/** A message or a turn of the runtime. Its size is measured once, when it is sent. */
export class LocalEnvelope extends Wrapper {
  /** See {@linkcode Wrapper}. */
  readonly message: AnyMessage | undefined;
  /** See {@linkcode Wrapper}. */
  readonly size: number;
  /** See {@linkcode Wrapper}. */
  readonly ask: Ask | undefined;
  /** See {@linkcode Wrapper}. */
  readonly turn: Turn | undefined;

  /** Puts a message or a turn into an envelope. */
  constructor(message: AnyMessage | undefined, size: number, ask?: Ask, turn?: Turn) {
    super();
    this.message = message;
    this.size = size;
    this.ask = ask;
    this.turn = turn;
  }
}

/** An envelope of a message that somebody hears of: a class of its own, so that no other envelope is larger for it. */
export class TracedEnvelope extends LocalEnvelope {
  /** When the message was sent, and as a part of what. */
  readonly ticket: Ticket;

  /** Puts a message and its ticket into an envelope. */
  constructor(message: AnyMessage, size: number, ask: Ask | undefined, ticket: Ticket) {
    super(message, size, ask, undefined);
    this.ticket = ticket;
  }
}

/** The ticket of what was queued, where it has one. */
export function ticketIn(envelope: Wrapper): Ticket | undefined {
  return envelope instanceof TracedEnvelope ? envelope.ticket : undefined;
}

/**
 * What a mailbox holds. A tell of size 1, the commonest message of all, lies in it without an envelope: in a burst,
 * where every object more is work for the collector, that takes a third off the cost of a message.
 */
export type Queued = Wrapper | AnyMessage;

/** Whether it is no message as it was sent. */
export function isWrapped(queued: Queued): queued is Wrapper {
  try {
    return queued instanceof Wrapper;
  } catch {
    // A message that is a proxy may throw at any touch, and an envelope never does.
    return false;
  }
}

/** How much of the mailbox it takes. */
export function weightOf(queued: Queued): number {
  return isWrapped(queued) ? queued.size : 1;
}

/** Puts it into an envelope where it is in none. */
export function enveloped(queued: Queued): Wrapper {
  return isWrapped(queued) ? queued : new LocalEnvelope(queued, 1, undefined, undefined);
}

/** How a wait for room can end. */
export type WaitResult = Extract<SendResult, "sent" | "closed" | "timeout" | "aborted">;

/** One waiting sender and what it wants to send. Of one that has waited for long, the `blocked` event tells. */
export class Waiter implements Abortable, Deadline, Wait {
  /** What it wants to send. */
  readonly queued: Queued;
  /** How much of the mailbox that takes. */
  readonly size: number;
  /** Whether it is a turn of the runtime, which waits for nobody but keeps its place. */
  readonly isTurn: boolean;
  /** Whether it is no longer waiting. */
  isDone = false;
  /** The line it stands in. */
  line: WaitingLine | undefined;
  /** The one behind it. */
  next: Waiter | undefined;
  /** The one before it. */
  previous: Waiter | undefined;
  /** The actor that sends, where one does and is known. */
  from: Cell | undefined;
  /** Is told how its wait ended. */
  onLeave: ((result: WaitResult) => void) | undefined;
  /** Whether the message becomes a dead letter when it is not sent: where nobody else sees to it. */
  isTell = false;
  /** Ends the wait. */
  listener: AbortListener | undefined;
  /** See {@linkcode Deadline}. */
  readonly timeoutMs: number;
  /** See {@linkcode Deadline}. */
  expiresAt = 0;
  /** See {@linkcode Deadline}. */
  freshIn: Deadlines | undefined;
  /** See {@linkcode Deadline}. */
  freshAt = 0;
  readonly #to: Cell | undefined;
  /** Ms left when a `blocked` event has told of it; `Infinity` where there is no end, 0 where it ends before. */
  readonly #restMs: number;

  /** Creates a waiter for room in the mailbox of `to` that gives up after `timeoutMs`. A turn waits for nobody. */
  constructor(queued: Queued, to?: Cell, timeoutMs: number = Infinity) {
    const isPlain = !isWrapped(queued);
    this.queued = queued;
    this.size = isPlain ? 1 : queued.size;
    this.isTurn = !isPlain && queued.turn !== undefined;
    this.timeoutMs = timeoutMs < BLOCKED_AFTER_MS ? timeoutMs : BLOCKED_AFTER_MS;
    this.#to = to;
    this.#restMs = timeoutMs - this.timeoutMs;
  }

  /** Whether it is all that its actor waits for: there are no more of those than there are actors. */
  get isOnlyWait(): boolean {
    return this.from !== undefined && !isWaiting(this.from);
  }

  /** The actor in whose mailbox there is no room. */
  get to(): Cell {
    return this.#to!;
  }

  /** Whether its sender goes on when there is room: who asks waits for the reply, too. */
  get isForRoom(): boolean {
    return !isWrapped(this.queued) || this.queued.ask === undefined;
  }

  /** Leaves the line with `result`; does nothing when it has left. */
  leave(result: WaitResult, reason?: unknown): void {
    if (this.isDone) return;
    this.isDone = true;
    if (this.line !== undefined) this.line.remove(this);
    if (this.freshIn !== undefined) this.freshIn.remove(this);
    if (this.listener !== undefined) this.listener.stop();
    if (this.isTell && result !== "sent") this.to.deadLetter(enveloped(this.queued).message!, result, reason);
    if (this.onLeave !== undefined) this.onLeave(result);
  }

  /** Its signal has aborted. */
  aborted(reason: unknown): void {
    this.leave("aborted", reason);
  }

  /** Its time is over, or so much of it that this is told. */
  expire(): void {
    if (this.#restMs === 0) return this.leave("timeout");
    const { runtime: { deadlines, events }, addr } = this.to;
    if (events.isTroubleHeard) {
      events.emitTrouble({ kind: "blocked", from: this.from?.addr, to: addr, waitedMs: this.timeoutMs });
    }
    if (this.#restMs !== Infinity) deadlines.add(new Rest(this, this.#restMs));
  }

  /** The system is shut down: the end of the actor ends the wait. */
  closed(): void {}
}

/** What is left of the time of a waiter that was told of. */
class Rest extends Deadline {
  readonly #waiter: Waiter;

  constructor(waiter: Waiter, timeoutMs: number) {
    super(timeoutMs);
    this.#waiter = waiter;
  }

  override get isDone(): boolean {
    return this.#waiter.isDone;
  }

  override expire(): void {
    this.#waiter.leave("timeout");
  }
}

/**
 * The waiting senders of one mailbox, and the turns of the runtime that came after them: a doubly linked list, so that
 * leaving from the middle costs nothing.
 */
export class WaitingLine {
  /** How many senders stand in it. Turns are not counted: an actor with many timers must not turn senders away. */
  senders = 0;
  /** The sum of their sizes. */
  size = 0;
  /** The one that is admitted next. */
  first: Waiter | undefined;
  #last: Waiter | undefined;

  /** Joins at the end. */
  add(waiter: Waiter): void {
    waiter.line = this;
    waiter.previous = this.#last;
    if (this.#last === undefined) this.first = waiter;
    else this.#last.next = waiter;
    this.#last = waiter;
    if (!waiter.isTurn) this.senders++;
    this.size += waiter.size;
  }

  /** Takes one out, wherever it stands. */
  remove(waiter: Waiter): void {
    const { previous, next } = waiter;
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    waiter.line = waiter.previous = waiter.next = undefined;
    if (!waiter.isTurn) this.senders--;
    // The sizes may be fractions: an empty line must not keep their rounding errors.
    this.size = this.first === undefined ? 0 : this.size - waiter.size;
  }
}

/** Both ends of the stream, in one field: most mailboxes never open it. */
interface OpenStream {
  readonly reader: ReadableStreamDefaultReader<Queue<Queued>>;
  readonly controller: ReadableStreamDefaultController<Queue<Queued>>;
}

/**
 * The mailbox of one actor. The run loop takes what is there. An actor that has nothing to do for long reads the
 * stream, whose chunk is the queue with whatever has arrived when it wakes. A read takes about 0.4 us, so an actor that
 * is woken again and again does without (`internal/run_loop.ts`).
 *
 * A message counts from acceptance until it is taken for its turn. Turns of the runtime (notices, timers, stream items)
 * are never refused and never counted, but keep the order of arrival: when senders wait, they join the same line.
 */
export class Mailbox implements Resumable {
  /** What the handler of its actor waits for itself; made with the first of it. */
  waits: Waits | undefined;
  /** How many messages and turns were taken since the mailbox was made. */
  taken = 0;
  /** Whether what was taken last is a message as it was sent. */
  isPlain = false;
  /** Whether it will be told to {@linkcode resume}. */
  isDue = false;
  readonly #mark: number;
  readonly #size: ((message: never) => unknown) | undefined;
  readonly #waitingMax: number;
  readonly #queue: Queue<Queued> = new Queue();
  #used = 0;
  /** The senders that wait; made with the first of them. */
  #line: WaitingLine | undefined;
  #stream: OpenStream | undefined;
  #isWanted = false;
  #isWoken = false;
  #roomy: PromiseWithResolvers<void> | undefined;

  /** Creates an empty mailbox; the options have been checked. */
  constructor(options: MailboxOptions<never>) {
    this.#mark = markOf(options);
    this.#size = options.mailbox?.size?.bind(options.mailbox);
    this.#waitingMax = options.maxWaiting ?? WAITING_MAX;
  }

  /** How many messages and turns are queued, waiting senders not counted. */
  get queued(): number {
    return this.#queue.length;
  }

  /** The room that is taken, in the unit of the strategy. */
  get used(): number {
    return this.#used;
  }

  /** How many senders wait for room. */
  get waiting(): number {
    return this.#line?.senders ?? 0;
  }

  /** Whether a message would be taken now. */
  get hasRoom(): boolean {
    if (this.#used >= this.#mark) return false;
    return this.#line === undefined || this.#line.first === undefined || this.#hasRoomForMore();
  }

  /** Whether there is room for who waits: they are let in when half of the mailbox is free, many at a time. */
  get owesRoom(): boolean {
    return this.#used < this.#mark && this.#first !== undefined;
  }

  /** The room left; less than zero when senders wait. */
  get desiredSize(): number {
    return this.#mark - this.#used - (this.#line?.size ?? 0);
  }

  /** Resolves when there is room. */
  get ready(): Promise<void> {
    if (this.hasRoom) return Promise.resolve();
    this.#roomy ??= Promise.withResolvers<void>();
    return this.#roomy.promise;
  }

  /** Asks the strategy for the size of a message; throws what it throws, or a `RangeError`. */
  measure(message: AnyMessage): number {
    if (this.#size === undefined) return 1;
    const size = this.#size(message as never);
    if (typeof size === "number" && size >= 0 && size < Infinity) return size;
    throw new RangeError(`Cannot count a message of size ${size}: size() must give a finite number >= 0`);
  }

  /** Takes a message; the caller has asked {@linkcode hasRoom}. */
  accept(queued: Queued, size: number = weightOf(queued)): void {
    this.#used += size;
    this.#queue.push(queued);
    if (this.#isWanted) this.#flush();
  }

  /** Takes a turn of the runtime: at once, or behind those who wait. */
  push(envelope: LocalEnvelope): void {
    if (this.#first === undefined) this.#enqueue(envelope);
    else this.#line!.add(new Waiter(envelope));
  }

  /**
   * Lets a sender wait for room; false when too many do. An actor that waits for nothing else is never one too many,
   * unless the options say how many may wait.
   */
  wait(waiter: Waiter): boolean {
    const isFull = this.waiting >= this.#waitingMax;
    if (isFull && !(this.#waitingMax === WAITING_MAX && waiter.isOnlyWait)) return false;
    (this.#line ??= new WaitingLine()).add(waiter);
    return true;
  }

  /** Whether messages are taken over the bound, because the handler of its actor waits for who sends them. */
  get isOpen(): boolean {
    return this.waits?.openedIn === this.taken;
  }

  /** Takes messages over the bound until its actor takes the next one; false when there are too many already. */
  open(): boolean {
    this.waits!.openedIn = this.taken;
    return this.makeRoom();
  }

  /** Lets in all who wait, over the bound; whether one more may come after them. */
  makeRoom(): boolean {
    while (this.#first !== undefined && this.#hasSpareRoom) this.#admitFirst(this.#first);
    return this.#first === undefined && this.#hasSpareRoom;
  }

  /** Whether less lies over the bound than may wait in line: that many messages, where each counts 1. */
  get #hasSpareRoom(): boolean {
    return this.queued * (1 - this.#mark / this.#used) < this.#waitingMax;
  }

  /** Takes what is next for its turn. */
  take(): Queued | undefined {
    const queue = this.#queue;
    const queued = queue.shift();
    if (queued === undefined) return undefined;
    this.taken++;
    const isPlain = this.isPlain = !isWrapped(queued);
    const size = isPlain ? 1 : queued.size;
    // Sizes may be fractions: an empty mailbox must not keep their rounding errors.
    this.#used = queue.length === 0 ? 0 : this.#used - size;
    if (this.#line !== undefined && 2 * this.#used <= this.#mark) this.#admit();
    if (this.#roomy !== undefined && this.hasRoom) this.#tellReady();
    return queued;
  }

  /** Lets in who waits, as far as there is room: the event loop has had its turn. */
  resume(): void {
    this.isDue = false;
    this.#admit();
  }

  /** Waits on the stream until something arrives or {@linkcode wake} is called. */
  async read(): Promise<void> {
    if (this.#queue.length > 0) return;
    this.#stream ??= this.#open();
    await this.#stream.reader.read();
  }

  /** Ends a {@linkcode read} although nothing may have arrived. */
  wake(): void {
    this.#isWoken = true;
    if (this.#isWanted) this.#flush();
  }

  /** Turns the waiting senders away; turns of the runtime that stood among them are queued. */
  turnAway(): void {
    for (let waiter = this.#first; waiter !== undefined; waiter = this.#first) {
      if (waiter.isTurn) this.#enqueue(waiter.queued);
      waiter.leave("closed");
    }
    this.#tellReady();
  }

  /** What is queued, in order; waiting senders are not. */
  list(): Queued[] {
    return this.#queue.list();
  }

  /** Empties the mailbox and returns what was in it, in order. */
  clear(): Wrapper[] {
    this.turnAway();
    const left = this.list().map(enveloped);
    this.#queue.clear();
    this.#used = 0;
    return left;
  }

  /** Who waits, and is admitted next. */
  get #first(): Waiter | undefined {
    return this.#line === undefined ? undefined : this.#line.first;
  }

  #enqueue(queued: Queued): void {
    this.#queue.push(queued);
    if (this.#isWanted) this.#flush();
  }

  /** They wait for more room, but nobody may come before them. */
  #hasRoomForMore(): boolean {
    this.#admit();
    return this.#used < this.#mark && this.#first === undefined;
  }

  /** Moves waiting senders in while there is room. */
  #admit(): void {
    for (let waiter = this.#first; waiter !== undefined; waiter = this.#first) {
      if (!waiter.isTurn && this.#used >= this.#mark) return;
      this.#admitFirst(waiter);
    }
  }

  #admitFirst(waiter: Waiter): void {
    const { queued } = waiter;
    this.#used += waiter.size;
    this.#enqueue(queued);
    if (queued instanceof TracedEnvelope) queued.ticket.admitted();
    waiter.leave("sent");
  }

  #tellReady(): void {
    this.#roomy?.resolve();
    this.#roomy = undefined;
  }

  #open(): OpenStream {
    let controller!: OpenStream["controller"];
    const readable = new ReadableStream<Queue<Queued>>({
      start: (given) => {
        controller = given;
      },
      pull: () => {
        this.#isWanted = true;
        if (this.#queue.length > 0 || this.#isWoken) this.#flush();
      },
    }, { highWaterMark: 0 });
    return { reader: readable.getReader(), controller };
  }

  /** Answers the read with the queue itself: what still arrives before the reader wakes is in it, too. */
  #flush(): void {
    this.#isWanted = this.#isWoken = false;
    this.#stream!.controller.enqueue(this.#queue);
  }
}
