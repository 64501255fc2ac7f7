/**
 * Messages of this node to one shard, in the order in which they were sent, while the shard moves from node to node.
 * @module
 */

import type { Clock, ClockTimer } from "../../clock.ts";

/** The result of a delivery attempt: finished, or safe to retry. */
export type Tried = "done" | "again";

/**
 * Something on its way to a shard.
 *
 * @typeParam T Where the shard is: in this process, or on another node.
 */
export interface Outgoing<in T> {
  /** Whether nobody waits for it any more. */
  readonly isOver: boolean;
  /** Starts a delivery attempt synchronously, and resolves with its result. Never rejects. */
  deliver(to: T): Promise<Tried>;
  /** It will never be sent. */
  close(): void;
}

interface Item<T> {
  readonly outgoing: Outgoing<T>;
  /** Its place in the order. */
  readonly number: number;
  /** Whether it was sent after an item that bounced, and so is expected to bounce too. */
  isBehind: boolean;
}

/** How many retries are immediate, which covers a shard that has moved twice. Later ones back off. */
const QUICK_TRIES = 3;

/** Ms of the first pause. Each further one is twice as long, up to the most. */
const PAUSE_MIN_MS = 10;

/** See {@linkcode PAUSE_MIN_MS}. */
const PAUSE_MAX_MS = 500;

/** The queue length from which expired and aborted items are pruned. */
const PRUNE_MIN = 64;

/**
 * The ordered queue to one shard. A message that bounces waits until all messages sent after it have bounced or
 * finished. Then the queue is resent, in order, to the shard's new location.
 *
 * @typeParam T Where the shard is.
 */
export class Lane<in out T> {
  readonly #clock: Clock;
  readonly #find: () => T | undefined;
  readonly #inFlight: Set<Item<T>> = new Set();
  #line: Item<T>[] = [];
  #last = 0;
  /** How many in-flight items were sent after the first queued one. */
  #behind = 0;
  /** How often the queue was resent since an item last finished. */
  #tries = 0;
  #pause: ClockTimer | undefined;
  #pruneAt = PRUNE_MIN;
  #isClosed = false;

  /** Creates an empty lane. `find` says where the shard is; while that is unknown, everything waits for `wake`. */
  constructor(clock: Clock, find: () => T | undefined) {
    this.#clock = clock;
    this.#find = find;
  }

  /** How many wait in line. */
  get length(): number {
    return this.#line.length;
  }

  /** Sends something. */
  send(outgoing: Outgoing<T>): void {
    if (this.#isClosed) return outgoing.close();
    const item = { outgoing, number: ++this.#last, isBehind: false };
    const to = this.#line.length === 0 ? this.#find() : undefined;
    if (to !== undefined) return this.#deliver(item, to);
    this.#line.push(item);
    if (this.#line.length >= this.#pruneAt) this.#prune();
  }

  /** Retries without back-off, because the shard's location may have changed. */
  wake(): void {
    this.#pause?.cancel();
    this.#pause = undefined;
    this.#tries = 0;
    this.#retry();
  }

  /** Sends nothing any more. */
  close(): void {
    this.#isClosed = true;
    this.#pause?.cancel();
    for (const { outgoing } of this.#line.splice(0)) outgoing.close();
  }

  /** Resends the queue once no later item is in flight, with back-off after repeated attempts. */
  #retry(): void {
    if (this.#line.length === 0 || this.#behind > 0 || this.#pause !== undefined) return;
    if (this.#tries < QUICK_TRIES) return this.#sendLine();
    const pauseMs = Math.min(PAUSE_MIN_MS * 2 ** (this.#tries - QUICK_TRIES), PAUSE_MAX_MS);
    this.#pause = this.#clock.schedule(pauseMs, () => {
      this.#pause = undefined;
      if (this.#behind === 0) this.#sendLine();
    });
  }

  #sendLine(): void {
    this.#prune();
    const to = this.#line.length === 0 ? undefined : this.#find();
    if (to === undefined) return;
    this.#tries++;
    const items = this.#line;
    this.#line = [];
    for (const item of items) this.#deliver(item, to);
  }

  #deliver(item: Item<T>, to: T): void {
    this.#inFlight.add(item);
    item.outgoing.deliver(to).then((tried) => {
      this.#inFlight.delete(item);
      if (item.isBehind) this.#behind--;
      item.isBehind = false;
      if (tried === "again" && this.#isClosed) item.outgoing.close();
      else if (tried === "again") this.#putBack(item);
      else this.#tries = 0;
      this.#retry();
    });
  }

  #putBack(item: Item<T>): void {
    if (item.number < (this.#line[0]?.number ?? Infinity)) {
      for (const other of this.#inFlight) {
        if (other.isBehind || other.number < item.number) continue;
        other.isBehind = true;
        this.#behind++;
      }
    }
    // Search from the end, because most items bounce in order.
    let at = this.#line.length;
    while (at > 0 && this.#line[at - 1]!.number > item.number) at--;
    this.#line.splice(at, 0, item);
  }

  #prune(): void {
    this.#line = this.#line.filter(({ outgoing }) => !outgoing.isOver);
    this.#pruneAt = Math.max(PRUNE_MIN, 2 * this.#line.length);
  }
}
