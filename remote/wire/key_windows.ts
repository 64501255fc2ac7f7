/**
 * The client's side of flow control for calls by key. `key_receipts.ts` has the server's side.
 *
 * The server reports how many calls of the connection it has read, and names each key whose calls wait for their
 * mailbox. So a call that was read is accepted, unless its key is _full_. A full key gets no further calls until the
 * server says that it has room, and other keys are not affected.
 * @module
 */

import type { WireEnvelope } from "./envelope.ts";
import { SendWindow } from "./send_window.ts";
import { WireError } from "./wire_error.ts";

/**
 * The most calls of one connection that the server may not have read. If the server dies, their outcome is unknown,
 * whereas the calls that are still with their sender can go to the next owner.
 */
const UNREAD_CALLS_MAX = 2_048;

/**
 * The calls to one key that may be unaccepted. If its mailbox is full, they wait at the server, and their outcome is
 * unknown after a timeout. So a key starts with few, also after it was full, and gains one with each accepted call.
 */
const KEY_WINDOW = { min: 16, max: 64 } as const;

/** The sender of the calls to one key. */
export interface KeySender {
  /** The name of the service. */
  readonly name: string;
  readonly key: string | undefined;
}

/** Limits the calls to one key that are not known to be accepted. */
export class KeyWindow extends SendWindow<never> {
  readonly sender: KeySender;
  /** Whether the server has named the key as full. */
  isFull = false;
  readonly #bytesMax: number;
  #size: number = KEY_WINDOW.min;
  #read = 0;
  #unreadBytes = 0;

  constructor(sender: KeySender, bytesMax: number) {
    super(sender.name, KEY_WINDOW.min, bytesMax);
    this.sender = sender;
    this.#bytesMax = bytesMax;
  }

  override get hasRoom(): boolean {
    return !this.isFull && this.sent - this.accepted < this.#size && this.#unreadBytes < this.#bytesMax;
  }

  get isHalfUsed(): boolean {
    return 2 * (this.sent - this.accepted) >= this.#size || 2 * this.#unreadBytes >= this.#bytesMax;
  }

  override spend(bytes: number): void {
    super.spend(bytes);
    this.#unreadBytes += bytes;
  }

  /** Notes that the server has read the oldest unread call. */
  read(bytes: number): void {
    this.#read++;
    this.#unreadBytes -= bytes;
    if (this.isFull) return;
    this.acceptUpTo(this.#read);
    if (this.#size < KEY_WINDOW.max) this.#size++;
  }

  /** Notes that no call of the key waits for its mailbox any more. */
  reopen(): void {
    this.isFull = false;
    this.#size = KEY_WINDOW.min;
    this.acceptUpTo(this.#read);
  }
}

/** Applies the server's receipts to the key windows of one connection. */
export class KeyWindows {
  /** The calls that the server has not reported as read, oldest first. */
  readonly #unread: { readonly window: KeyWindow; readonly bytes: number }[] = [];
  /** The full keys, by service and key. A key has its window here once a receipt has covered one of its calls. */
  readonly #full: Map<string, KeyWindow | undefined> = new Map();
  #read = 0;

  /** Whether the connection takes a further call. */
  get hasRoom(): boolean {
    return this.#unread.length < UNREAD_CALLS_MAX;
  }

  /**
   * Counts a call. Check `hasRoom` first, here and in the window. Returns whether the call needs a prompt receipt,
   * because half of either limit is used.
   */
  spend(window: KeyWindow, bytes: number): boolean {
    window.spend(bytes);
    this.#unread.push({ window, bytes });
    return window.isHalfUsed || 2 * this.#unread.length >= UNREAD_CALLS_MAX;
  }

  /**
   * Handles a frame with the control `full`, `room` or `read`. Returns the senders whose windows it has opened.
   *
   * @throws {WireError} When the frame is about calls that were not sent.
   */
  receive({ control, targetActor, key, credit }: WireEnvelope): KeySender[] {
    if (control === "read") return this.#readUpTo(credit?.accepted ?? 0);
    const name = `${targetActor} ${key}`;
    const window = this.#full.get(name);
    if (control === "full") {
      this.#full.set(name, window);
      return [];
    }
    this.#full.delete(name);
    window?.reopen();
    return window === undefined ? [] : [window.sender];
  }

  #readUpTo(read: number): KeySender[] {
    if (read < this.#read || read > this.#read + this.#unread.length) {
      throw new WireError("malformed", `Invalid receipt: it covers ${read} calls, but the last covered ${this.#read}`);
    }
    const opened: KeySender[] = [];
    for (const { window, bytes } of this.#unread.splice(0, read - this.#read)) {
      if (this.#full.size > 0 && !window.isFull) this.#closeIfFull(window);
      const hadRoom = window.hasRoom;
      window.read(bytes);
      if (!hadRoom && window.hasRoom) opened.push(window.sender);
    }
    this.#read = read;
    return opened;
  }

  #closeIfFull(window: KeyWindow): void {
    const name = `${window.sender.name} ${window.sender.key}`;
    if (!this.#full.has(name)) return;
    this.#full.set(name, window);
    window.isFull = true;
  }
}
