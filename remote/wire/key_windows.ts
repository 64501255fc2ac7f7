/**
 * The client's side of flow control for calls by key. `key_receipts.ts` has the server's side.
 *
 * The server reports how many calls of the connection it has read, and names each _full_ key, with the number of its
 * calls that wait for the mailbox. All other calls that it has read are accepted. A call holds a place in the window of
 * its own key until then, so a full key delays no other.
 *
 * A call that has _lapsed_, by timing out behind one that still waits, keeps its place too. Otherwise each ask to a
 * stuck key would reach the server, and end with an unknown outcome.
 * @module
 */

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
 * It starts with fewer while many calls are unaccepted, or many full keys would use up the connection's asks.
 */
const KEY_WINDOW = { first: 32, firstIfCrowded: 4, max: 64 } as const;

/** The unaccepted calls of all keys from which a connection is crowded. */
const CROWDED_CALLS = 1_024;

/**
 * The bytes that the unaccepted calls of all keys share: half of what a server holds by default before it stops reading
 * the connection. Each key's limit shrinks with the free part, until the key may have only one call unaccepted.
 */
const SHARED_BYTES = 2_097_152;

/** The sender of the calls to one key. */
export interface KeySender {
  /** The name of the service. */
  readonly name: string;
  readonly key: string | undefined;
}

/** How many of the calls to a key wait at the server, and how many have lapsed behind those. */
export interface HeldPlaces {
  readonly waiting: number;
  readonly lapsed: number;
  /** The size of those that wait. */
  readonly bytes: number;
}

const NOT_FULL: HeldPlaces = { waiting: 0, lapsed: 0, bytes: 0 };

/** Limits the calls to one key that are not known to be accepted. */
export class KeyWindow extends SendWindow<never> {
  readonly sender: KeySender;
  readonly #all: KeyWindows;
  readonly #bytesMax: number;
  /** The calls that were accepted since the key was last full. */
  #gained = 0;
  #read = 0;
  #held = NOT_FULL;
  /** The sizes of the calls that the server has not read, oldest first. */
  readonly #unreadSizes: number[] = [];
  /** The size of the unread calls and of those that wait. */
  #bytes = 0;

  constructor(sender: KeySender, all: KeyWindows, bytesMax: number) {
    super(sender.name, KEY_WINDOW.first, bytesMax);
    this.sender = sender;
    this.#all = all;
    this.#bytesMax = bytesMax;
  }

  override get hasRoom(): boolean {
    return this.sent - this.accepted + this.#held.lapsed < this.#size && this.#bytes < this.#bytesAllowed;
  }

  override get hasTimedOutAsk(): boolean {
    return !this.#all.isLost && super.hasTimedOutAsk;
  }

  get isHalfUsed(): boolean {
    return 2 * (this.sent - this.accepted) >= this.#size || 2 * this.#bytes >= this.#bytesAllowed;
  }

  override spend(bytes: number): void {
    super.spend(bytes);
    this.#unreadSizes.push(bytes);
    this.#addBytes(bytes);
  }

  /** Notes that the server has read one more call. */
  noteRead(): void {
    this.#read++;
    this.#addBytes(-this.#unreadSizes.shift()!);
  }

  /** Notes which of the calls that the server has read still hold their places. */
  hold(places: HeldPlaces): void {
    this.#addBytes(places.bytes - this.#held.bytes);
    this.#held = places;
    const { accepted } = this;
    this.acceptUpTo(this.#read - places.waiting);
    this.#gained = places.waiting > 0 ? 0 : this.#gained + this.accepted - accepted;
  }

  #addBytes(bytes: number): void {
    this.#bytes += bytes;
    this.#all.bytes += bytes;
  }

  get #bytesAllowed(): number {
    return Math.max(1, this.#bytesMax * (1 - this.#all.bytes / SHARED_BYTES));
  }

  get #size(): number {
    const { first, firstIfCrowded, max } = KEY_WINDOW;
    return Math.min((this.#all.isCrowded ? firstIfCrowded : first) + this.#gained, max);
  }
}

/** A key whose calls wait for its mailbox. */
interface FullKey {
  places: HeldPlaces;
  /** Set once a receipt has covered one of the key's calls. */
  window: KeyWindow | undefined;
}

/** Applies the server's receipts to the key windows of one connection. */
export class KeyWindows {
  /** The size of the unaccepted calls of all keys. */
  bytes = 0;
  /** Whether the connection is lost, so that no call is in flight, and no receipt will come. */
  isLost = false;
  /** The window of each call that the server has not reported as read, oldest first. */
  readonly #unread: KeyWindow[] = [];
  /** By service and key. */
  readonly #fullKeys: Map<string, FullKey> = new Map();
  #read = 0;
  /** The calls that wait for all full keys together. */
  #waiting = 0;

  /** Whether the connection takes a further call. */
  get hasRoom(): boolean {
    return this.#unread.length < UNREAD_CALLS_MAX;
  }

  get isCrowded(): boolean {
    return this.#unread.length + this.#waiting >= CROWDED_CALLS;
  }

  /**
   * Counts a call. Check `hasRoom` first, here and in the window. Returns whether the call needs a prompt receipt,
   * because half of either limit is used.
   */
  spend(window: KeyWindow, bytes: number): boolean {
    window.spend(bytes);
    this.#unread.push(window);
    return window.isHalfUsed || 2 * this.#unread.length >= UNREAD_CALLS_MAX;
  }

  /** Notes how many calls wait for a key. Returns the sender whose window that may have opened. */
  setWaiting(service: string, key: string, places: HeldPlaces): KeySender[] {
    const name = `${service} ${key}`;
    const full = this.#fullKeys.get(name) ?? { places: NOT_FULL, window: undefined };
    this.#waiting += places.waiting - full.places.waiting;
    full.places = places;
    if (places.waiting === 0) this.#fullKeys.delete(name);
    else this.#fullKeys.set(name, full);
    full.window?.hold(places);
    return full.window === undefined ? [] : [full.window.sender];
  }

  /**
   * Notes how many calls the server has read in all. Returns the senders whose windows that may have opened.
   *
   * @throws {WireError} When that many were not sent.
   */
  setRead(read: number): KeySender[] {
    if (read < this.#read || read > this.#read + this.#unread.length) {
      throw new WireError("malformed", `Invalid receipt: it covers ${read} calls, but the last covered ${this.#read}`);
    }
    const windows = this.#unread.splice(0, read - this.#read);
    this.#read = read;
    for (const window of windows) {
      const { name, key } = window.sender;
      const full = this.#fullKeys.size === 0 ? undefined : this.#fullKeys.get(`${name} ${key}`);
      if (full !== undefined && full.window !== window) {
        // The key's earlier window was dropped after its callers had given up, and must not keep its bytes.
        full.window?.hold(NOT_FULL);
        full.window = window;
      }
      window.noteRead();
      window.hold(full?.places ?? NOT_FULL);
    }
    return windows.map(({ sender }) => sender);
  }
}
