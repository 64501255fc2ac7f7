/**
 * What a gateway writes to one socket, paced by what the page has received.
 *
 * The buffers of kernels and proxies hide megabytes, so only the page can say what has arrived. Its receipts set a
 * window. Subscriptions take turns within that window, and the answers to calls do not wait for it.
 * A long frame goes in parts even on a fast link, because that may turn slow at any time, and a page cannot see that
 * half a message has arrived.
 * @module
 */

import type { Clock, ClockTimer } from "../spi.ts";
import { LAST_PART, PART, PART_LENGTH } from "./browser/wire.ts";
import type { GatewayConnection } from "./connections.ts";
import type { FrameText } from "./framed_value.ts";
import {
  ANNOUNCED_LENGTH,
  DRAIN_POLL_MS,
  PAUSE_MS,
  QUEUE_MS,
  RECEIPTS_MAX,
  STRIDE_MAX,
  STRIDE_MS,
  UNSENT_BYTES_MAX,
  WHOLE_MAX,
} from "./limits.ts";
import type { GatewaySocket } from "./upgrade.ts";

/** A frame without fields, which only tells the page that the link is alive. */
const SIGN_OF_LIFE = "{}";

/** A subscription that waits until the link has room. */
export interface WaitingSubscription {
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
  readonly #connection: GatewayConnection;
  #isClosed = false;
  #waitingSenders: Set<WaitingSubscription> | undefined;
  /** An upper bound of the bytes that are unsent. Asking the socket each time would slow a broadcast down. */
  #unsentBytes = 0;
  /** While the socket is full, this timer polls for room. */
  #poll: ClockTimer | undefined;
  /** The frames and requests for receipts that wait behind a long frame, which is the first. */
  readonly #queue: (FrameText | (() => void))[] = [];
  /** How many characters of that frame have been sent. */
  #offset = 0;
  /** The characters of the frames behind it. */
  #queuedLength = 0;
  readonly #owed: Receipt[] = [];
  /** The characters that were written and are not confirmed, and those of them for which no receipt was asked yet. */
  #unconfirmed = 0;
  #unasked = 0;
  /** The characters that were confirmed recently, as of `#confirmedAt`. Earlier ones count less and less. */
  #recent = 0;
  #confirmedAt = 0;
  #sentAt = 0;
  #roundTripMs = Infinity;
  /** The characters between two receipts. It grows on a fast link, because receipts cost time. */
  #stride = PART_LENGTH;

  constructor(socket: GatewaySocket, clock: Clock, connection: GatewayConnection) {
    this.#socket = socket;
    this.#clock = clock;
    this.#connection = connection;
  }

  /** Whether the gateway holds so much for this socket that it takes no more calls. */
  isFull(): boolean {
    if (this.#poll !== undefined) return true;
    if (this.#isClosed) return false;
    if (this.#unsentBytes >= UNSENT_BYTES_MAX) this.#unsentBytes = this.#socket.bufferedAmount;
    const held = Math.max(this.#unsentBytes, this.#queuedLength);
    if (held < UNSENT_BYTES_MAX && this.#owed.length < RECEIPTS_MAX) return false;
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
    return this.isFull() || isAhead || this.#queue.length > 0;
  }

  /** Gives a subscription a turn, after those that already wait. */
  join(sender: WaitingSubscription): void {
    (this.#waitingSenders ??= new Set()).add(sender);
  }

  leave(sender: WaitingSubscription): void {
    this.#waitingSenders?.delete(sender);
  }

  /** Writes a frame at once. A short one passes what is queued; a long one cannot, and takes that along. */
  write(text: string): void {
    if (!this.#needsParts(text)) return this.#sendWhole(text);
    this.#push(text);
    while (this.#queue.length > 0) this.#sendNext();
  }

  /** Writes the frames of subscriptions in order. The parts of a long one leave only as fast as they are confirmed. */
  enqueue(text: FrameText): void {
    if (this.#queue.length === 0 && !this.#needsParts(text)) return this.#sendWhole(text.slice(0));
    this.#push(text);
    this.#drain();
  }

  /** Calls back when the page has received all frames so far. Only for a client that sends receipts. */
  askReceipt(confirmed: () => void): void {
    this.#queue.push(confirmed);
    this.#drain();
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
    this.#drain();
    this.#serve();
    receipt.confirmed?.();
    return true;
  }

  /** Stops writing. */
  close(): void {
    this.#isClosed = true;
    this.#queue.length = this.#offset = this.#queuedLength = 0;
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
    for (const sender of this.#waitingSenders ?? []) {
      if (this.isBusy()) return;
      this.#waitingSenders!.delete(sender);
      sender.takeTurn();
    }
  }

  #needsParts(text: FrameText): boolean {
    return this.hasReceipts && text.length > Math.min(this.#stride, WHOLE_MAX);
  }

  #push(frame: FrameText): void {
    if (this.#queue.push(frame) > 1) this.#queuedLength += frame.length;
  }

  /** Sends from the queue until the window is used up and a receipt is owed, which will continue it. */
  #drain(): void {
    for (let next; (next = this.#queue[0]) !== undefined; this.#sendNext()) {
      const isPart = typeof next !== "function" && next.length > PART_LENGTH;
      if (isPart && this.#owed.length > 0 && this.#unconfirmed >= 2 * PART_LENGTH + this.#recentNow()) return;
    }
  }

  /** Sends one part of the first entry of the queue, or all of it if it is short. */
  #sendNext(): void {
    const [next, start] = [this.#queue[0]!, this.#offset];
    if (typeof next !== "function" && next.length - start > PART_LENGTH) {
      // No part ends within a surrogate pair.
      const splitsPair = next.slice(start + PART_LENGTH - 1, start + PART_LENGTH + 1).codePointAt(0)! > 0xffff;
      const end = this.#offset = start + PART_LENGTH + Number(splitsPair);
      return this.#sendPart(next.slice(start, end));
    }
    this.#queue.shift();
    const [behind] = this.#queue;
    if (behind !== undefined && typeof behind !== "function") this.#queuedLength -= behind.length;
    this.#offset = 0;
    if (typeof next === "function") this.#sendPart("", next);
    else this.#sendWhole((start === 0 ? "" : LAST_PART) + next.slice(start));
  }

  #sendWhole(message: string): void {
    this.#send(message);
    if (!this.hasReceipts) return;
    this.#count(message);
    this.#askIfDue();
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
    const now = this.#clock.now();
    const isAnnounced = this.hasReceipts && message.length > ANNOUNCED_LENGTH && now - this.#sentAt > PAUSE_MS;
    this.#sentAt = now;
    try {
      if (isAnnounced) this.#socket.send(SIGN_OF_LIFE);
      this.#socket.send(message);
    } catch {
      // The peer has gone, and the runtime is about to say so. Other readers of the same event must not notice.
      this.#connection.dismiss("closing");
    }
  }
}
