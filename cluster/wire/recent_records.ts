/**
 * A cache of decoded records, keyed by their bytes. Nodes send the same records repeatedly, mostly unchanged.
 * @module
 */

import type { MemberRecord } from "../membership/member.ts";
import type { Update } from "../membership/messages.ts";

/** Twice as many as the members of a large cluster, so that few of them share a slot. */
const SLOTS = 2_048;

/** Records that are longer are decoded each time: most have 40 to 90 bytes. A length fits into a byte. */
const BYTES_MAX = 128;

/** A decoded record, in both forms. */
export interface Decoded {
  /** The plain record. */
  readonly record: MemberRecord;
  /** The record with `from` and `isPortClosed`. */
  readonly update: Update;
}

/** A direct-mapped cache of fixed size: 256 KiB, plus one object per slot. */
export class RecentRecords {
  readonly #bytes: Uint8Array = new Uint8Array(SLOTS * BYTES_MAX);
  readonly #lengths: Uint8Array = new Uint8Array(SLOTS);
  readonly #decoded: (Decoded | undefined)[] = new Array(SLOTS).fill(undefined);

  /** The record encoded between `start` and `end`. On a cache miss it calls `decode`, which may throw. */
  get(bytes: Uint8Array, start: number, end: number, decode: () => Decoded): Decoded {
    const length = end - start;
    if (length > BYTES_MAX) return decode();
    const slot = slotOf(bytes, start, end);
    const known = this.#decoded[slot];
    if (known !== undefined && this.#lengths[slot] === length && this.#holds(slot, bytes, start, length)) return known;
    const decoded = decode();
    const at = slot * BYTES_MAX;
    for (let i = 0; i < length; i++) this.#bytes[at + i] = bytes[start + i]!;
    this.#lengths[slot] = length;
    this.#decoded[slot] = decoded;
    return decoded;
  }

  #holds(slot: number, bytes: Uint8Array, start: number, length: number): boolean {
    const at = slot * BYTES_MAX;
    const own = this.#bytes;
    for (let i = 0; i < length; i++) if (own[at + i] !== bytes[start + i]) return false;
    return true;
  }
}

/** FNV-1a over all bytes: names that differ in one digit must not share a slot. */
function slotOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811C9DC5;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  // Fold in the high bits, because the low bits are less well mixed.
  return (hash ^ (hash >>> 15)) & (SLOTS - 1);
}
