/**
 * A cache of decoded records, keyed by their bytes. Nodes send the same records repeatedly, mostly unchanged.
 * @module
 */

import type { MemberRecord } from "../membership/member.ts";
import type { Update } from "../membership/messages.ts";

const SLOT_BITS = 11;
/** Twice as many as the members of a large cluster, so that few of them share a slot. */
const SLOTS = 2 ** SLOT_BITS;

/** Records that are longer are decoded each time: most have 40 to 90 bytes. A length fits into a byte. */
const BYTES_MAX = 128;
const WORDS_MAX = BYTES_MAX / 4;

/** A decoded record, in both forms. */
export interface Decoded {
  /** The plain record. */
  readonly record: MemberRecord;
  /** The record with `from` and `isPortClosed`. */
  readonly update: Update;
}

/** A direct-mapped cache of fixed size: 256 KiB, plus one object per slot. */
export class RecentRecords {
  readonly #keys: Int32Array = new Int32Array(SLOTS * WORDS_MAX);
  readonly #lengths: Uint8Array = new Uint8Array(SLOTS);
  readonly #decoded: (Decoded | undefined)[] = new Array(SLOTS).fill(undefined);
  /** The bytes that are being looked up. Packed into words, they are hashed and compared four at a time. */
  readonly #key: Int32Array = new Int32Array(WORDS_MAX);

  /** The record encoded between `start` and `end`. On a cache miss it calls `decode`, which may throw. */
  get(bytes: Uint8Array, start: number, end: number, decode: () => Decoded): Decoded {
    const length = end - start;
    if (length > BYTES_MAX) return decode();
    const count = pack(bytes, start, end, this.#key);
    const slot = slotOf(this.#key, count);
    const known = this.#decoded[slot];
    if (known !== undefined && this.#lengths[slot] === length && this.#holdsKey(slot, count)) return known;
    const decoded = decode();
    for (let i = 0; i < count; i++) this.#keys[slot * WORDS_MAX + i] = this.#key[i]!;
    this.#lengths[slot] = length;
    this.#decoded[slot] = decoded;
    return decoded;
  }

  #holdsKey(slot: number, count: number): boolean {
    for (let i = 0; i < count; i++) if (this.#keys[slot * WORDS_MAX + i] !== this.#key[i]) return false;
    return true;
  }
}

/** Copies a range of bytes into `words`, and returns how many words that took. */
function pack(bytes: Uint8Array, start: number, end: number, words: Int32Array): number {
  let count = 0;
  let at = start;
  for (; at + 4 < end; at += 4) {
    words[count++] = bytes[at]! << 24 | bytes[at + 1]! << 16 | bytes[at + 2]! << 8 | bytes[at + 3]!;
  }
  let last = 0;
  for (; at < end; at++) last = last << 8 | bytes[at]!;
  words[count++] = last;
  return count;
}

/** A multiplicative hash of all words: names that differ in one digit must not share a slot. */
function slotOf(words: Int32Array, count: number): number {
  let hash = 0;
  for (let i = 0; i < count; i++) hash = Math.imul(hash ^ (hash >>> 15) ^ words[i]!, 0x9E3779B1);
  // The high bits are mixed best.
  return hash >>> (32 - SLOT_BITS);
}
