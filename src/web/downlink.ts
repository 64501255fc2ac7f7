/**
 * What a gateway writes to one socket, paced by what the page has received.
 *
 * The buffers of kernels and proxies hide megabytes, so only the page can say what has arrived. Its receipts set a
 * window. Subscriptions take turns within that window, and the answers to calls do not wait for it.
 * @module
 */

import type { Clock, ClockTimer } from "../spi.ts";
import { PART, PART_LENGTH } from "./browser/wire.ts";
import { DRAIN_POLL_MS, QUEUE_MS, RECEIPTS_MAX, UNSENT_BYTES_MAX, WINDOW_MIN } from "./limits.ts";
import type { GatewaySocket } from "./upgrade.ts";

/** A subscription that waits until the link has room. */
export interface Sender {
  /** Writes at most one frame that has waited. It joins the line again if it has more. */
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
  readonly #failed: () => void;
  #isClosed = false;
  #line: Set<Sender> | undefined;
  /** An upper bound of the bytes that are unsent. Asking the socket each time would slow a broadcast down. */
  #unsentBytes = 0;
  /** While the socket is full, it looks whether that has room again. */
  #poll: ClockTimer | undefined;
  readonly #owed: Receipt[] = [];
  /** The characters that were written and are not confirmed, and those of them for which no receipt was asked yet. */
  #unconfirmed = 0;
  #unasked = 0;
  /** The characters that were confirmed recently, as of `#confirmedAt`. Earlier ones count less and less. */
  #recent = 0;
  #confirmedAt = 0;
  #roundTripMs = Infinity;

  constructor(socket: GatewaySocket, clock: Clock, failed: () => void) {
    this.#socket = socket;
    this.#clock = clock;
    this.#failed = failed;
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
    return this.isFull() || (this.#unconfirmed >= WINDOW_MIN && this.#unconfirmed >= WINDOW_MIN + this.#recentNow());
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
    if (text.length > PART_LENGTH) {
      const last = text.length - 1;
      for (let start = 0; start < last;) {
        let end = Math.min(start + PART_LENGTH, last);
        if (text.codePointAt(end - 1)! > 0xffff) end++;
        this.#sendPart(text.slice(start, end));
        start = end;
      }
      text = text.slice(last);
    }
    this.#count(text);
    this.#send(text);
    if (this.#unasked >= PART_LENGTH) this.#sendPart("");
  }

  /** Calls back when the page has received all that was written so far. Only for a client that sends receipts. */
  askReceipt(confirmed: () => void): void {
    this.#sendPart("", confirmed);
  }

  /** Takes a receipt. Returns false if the page has owed none. */
  confirm(): boolean {
    const receipt = this.#owed.shift();
    if (receipt === undefined) return false;
    const now = this.#clock.now();
    this.#roundTripMs = Math.min(this.#roundTripMs, now - receipt.askedAt);
    this.#recent = this.#recentNow() + receipt.length;
    this.#confirmedAt = now;
    this.#unconfirmed -= receipt.length;
    this.#serve();
    receipt.confirmed?.();
    return true;
  }

  /** Writes nothing any more. */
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
      this.#failed();
    }
  }
}
