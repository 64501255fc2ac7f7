import { assertEquals, assertLess } from "@std/assert";

/** What the model knows of one message. */
export interface Item {
  readonly name: string;
  readonly size: number;
  /** Whether the ask was cancelled, so that the message is skipped when it is dequeued. */
  isCancelled: boolean;
}

/** What a mailbox does with an incoming message. */
export type Admission = "accepted" | "waits" | "full";

/** A simple reference model of the documented mailbox, which tests compare with the real one. */
export class MailboxModel {
  readonly #mark: number;
  readonly #waitingMax: number;
  #queue: Item[] = [];
  #waiting: Item[] = [];

  constructor(mark: number, waitingMax: number) {
    this.#mark = mark;
    this.#waitingMax = waitingMax;
  }

  /** The remaining capacity, minus the size of the waiting messages. */
  get desiredSize(): number {
    return this.#mark - this.#used - sum(this.#waiting);
  }

  /** Whether a cancelled message is still queued. */
  get holdsCancelled(): boolean {
    return this.#queue.some(({ isCancelled }) => isCancelled);
  }

  get #used(): number {
    return sum(this.#queue);
  }

  /** Models `trySend`, which never waits. */
  offer(item: Item): "sent" | "full" {
    if (!this.#hasRoom || this.#waiting.length > 0) return "full";
    this.#accept(item);
    return "sent";
  }

  /** Models a send that waits while the mailbox is full. */
  send(item: Item): Admission {
    if (this.offer(item) === "sent") return "accepted";
    if (this.#waiting.length >= this.#waitingMax) return "full";
    this.#waiting.push(item);
    return "waits";
  }

  /** Dequeues a message whose handler starts, and asserts that it is the oldest. */
  start(name: string): void {
    this.skipCancelled();
    assertEquals(this.#queue[0]?.name, name, "the oldest message comes first");
    this.#queue.shift();
    this.#admit();
  }

  /** Drops the cancelled messages at the front of the queue. */
  skipCancelled(): void {
    while (this.#queue[0]?.isCancelled) {
      this.#queue.shift();
      this.#admit();
    }
  }

  /** Removes a message whose sender stopped waiting for capacity. */
  leave(item: Item): void {
    this.#waiting = this.#waiting.filter((other) => other !== item);
  }

  /** Cancels an ask. A waiting message is removed, and a queued one is skipped later. */
  cancel(item: Item): void {
    this.leave(item);
    item.isCancelled = true;
  }

  get #hasRoom(): boolean {
    return this.#used < this.#mark;
  }

  #accept(item: Item): void {
    this.#queue.push(item);
    assertLess(this.#used - item.size, this.#mark, "the mark is passed by one message at most");
  }

  #admit(): void {
    while (this.#waiting.length > 0 && this.#hasRoom) this.#accept(this.#waiting.shift()!);
  }
}

function sum(items: readonly Item[]): number {
  return items.reduce((total, { size }) => total + size, 0);
}
