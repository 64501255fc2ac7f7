/**
 * What a gateway writes to one socket, paced by what the page has received.
 *
 * The buffers of kernels and proxies hide megabytes, so only the page can say what has arrived. Its receipts set a
 * window. Subscriptions take turns within that window, and the answers to calls do not wait for it.
 * @module
 */

import type { Clock, ClockTimer } from "../spi.ts";
import { PART, PART_LENGTH } from "./browser/wire.ts";
import type { Connection } from "./connections.ts";
import { DRAIN_POLL_MS, QUEUE_MS, RECEIPTS_MAX, STRIDE_MAX, STRIDE_MS, UNSENT_BYTES_MAX } from "./limits.ts";
import type { GatewaySocket } from "./upgrade.ts";

/** A subscription that waits until the link has room. */
export interface Sender {
  /** Writes at most one frame that has waited. It queues up again if it has more. */
  takeTurn(): void;
}

/** A receipt that the page owes. */
interface Receipt {
  /** How many characters it confirms. */
  readonly length: number;
  readonly askedAt: number;
  readonly confirmed: (() => void) | undefined;
}

/** The direction from the gateway to the page. */
export class Downlink {
  /** Whether the client joins parts and sends receipts. Without them, only the socket's own buffer sets the pace. */
  hasReceipts = false;
  /** The characters of the frames that subscriptions keep until their turn. */
  waitingLength = 0;
  readonly #socket: GatewaySocket;
  readonly #clock: Clock;
  readonly #connection: Connection;
  #isClosed = false;
  #line: Set<Sender> | undefined;
  /** An upper bound of the bytes that are unsent. Asking the socket each time would slow a broadcast down. */
  #unsentBytes = 0;
  /** While the socket is full, this timer polls for room. */
  #poll: ClockTimer | undefined;
  readonly #owed: Receipt[] = [];
  /** The characters that were written and are not confirmed, and those of them for which no receipt was asked yet. */
  #unconfirmed = 0;
  #unasked = 0;
  /** The characters that were confirmed recently, as of `#confirmedAt`. Earlier ones count less and less. */
  #recent = 0;
  #confirmedAt = 0;
  #roundTripMs = Infinity;
  /** The characters of a part, and between two receipts. It grows on a fast link, because receipts cost time. */
  #stride = PART_LENGTH;

  constructor(socket: GatewaySocket, clock: Clock, connection: Connection) {
    this.#socket = socket;
    this.#clock = clock;
    this.#connection = connection;
  }

  /** Whether the gateway holds so much for this socket that it takes no more calls. */
  isFull(): boolean {
    if (this.#poll !== undefined) return true;
    if (this.#isClosed) return false;
    if (this.#unsentBytes >= UNSENT_BYTES_MAX) this.#unsentBytes = this.#socket.bufferedAmount;
    if (this.#unsentBytes < UNSENT_BYTES_MAX && this.#owed.length < RECEIPTS_MAX) return false;
    this.#poll = this.#clock.schedule(DRAIN_POLL_MS, () => {
      this.#poll = undefined;
      this.#serve();
    });
    return true;
  }

  /** Whether subscriptions must wait for their turn. */
  isBusy(): boolean {
    // With two strides, one can travel while the other is confirmed.
    const isAhead = this.#unconfirmed >= 2 * this.#stride && this.#unconfirmed >= 2 * PART_LENGTH + this.#recentNow();
    return this.isFull() || isAhead;
  }

  /** Gives a subscription a turn, after those that already wait. */
  join(sender: Sender): void {
    (this.#line ??= new Set()).add(sender);
  }

  leave(sender: Sender): void {
    this.#line?.delete(sender);
  }

  /** Writes a frame at once. A long one goes in parts, because a page cannot see that half a message has arrived. */
  write(text: string): void {
    if (!this.hasReceipts) return this.#send(text);
    while (text.length > this.#stride || text[0] === PART) {
      // No part ends within a surrogate pair, and the last character of a frame is never that of a part.
      const length = Math.min(this.#stride, text.length - 1);
      const end = text.codePointAt(length - 1)! > 0xffff ? length + 1 : length;
      this.#sendPart(text.slice(0, end));
      text = text.slice(end);
    }
    this.#count(text);
    this.#send(text);
    this.#askIfDue();
  }

  /** Calls back when the page has received all that was written so far. Only for a client that sends receipts. */
  askReceipt(confirmed: () => void): void {
    this.#sendPart("", confirmed);
  }

  /** Handles a receipt. Returns false if none was expected. */
  confirm(): boolean {
    const receipt = this.#owed.shift();
    if (receipt === undefined) return false;
    const now = this.#clock.now();
    this.#roundTripMs = Math.min(this.#roundTripMs, now - receipt.askedAt);
    this.#recent = this.#recentNow() + receipt.length;
    this.#confirmedAt = now;
    this.#unconfirmed -= receipt.length;
    if (receipt.length >= PART_LENGTH) {
      const carried = Math.floor(receipt.length * STRIDE_MS / Math.max(1, now - receipt.askedAt));
      this.#stride = Math.min(Math.max(carried, PART_LENGTH), STRIDE_MAX);
      this.#askIfDue();
    }
    this.#serve();
    receipt.confirmed?.();
    return true;
  }

  /** Stops writing. */
  close(): void {
    this.#isClosed = true;
    this.#poll?.cancel();
    this.#poll = undefined;
  }

  /**
   * About what the link carries in two of its shortest round trips and `QUEUE_MS`. As a window, that lets the rate grow
   * until the link is used in full, and keeps little queued on it.
   */
  #recentNow(): number {
    if (this.#recent === 0) return 0;
    return this.#recent * Math.exp((this.#confirmedAt - this.#clock.now()) / (2 * this.#roundTripMs + QUEUE_MS));
  }

  #serve(): void {
    for (const sender of this.#line ?? []) {
      if (this.isBusy()) return;
      this.#line!.delete(sender);
      sender.takeTurn();
    }
  }

  #askIfDue(): void {
    if (this.#unasked >= this.#stride) this.#sendPart("");
  }

  #sendPart(part: string, confirmed?: () => void): void {
    this.#count(part);
    this.#owed.push({ length: this.#unasked, askedAt: this.#clock.now(), confirmed });
    this.#unasked = 0;
    this.#send(PART + part);
  }

  #count({ length }: string): void {
    this.#unconfirmed += length;
    this.#unasked += length;
  }

  #send(message: string): void {
    if (this.#isClosed) return;
    this.#unsentBytes += 3 * message.length;
    try {
      this.#socket.send(message);
    } catch {
      // The peer has gone, and the runtime is about to say so. Other readers of the same event must not notice.
      this.#connection.dismiss("closing");
    }
  }
}
