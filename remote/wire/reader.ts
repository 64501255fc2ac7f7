/**
 * Reads the fields of a Protocol Buffers message.
 * @module
 */

import { WireError } from "./wire_error.ts";

/** The wire type of a variable-length integer. The other wire types follow. */
export const VARINT = 0;
/** Eight bytes. */
const FIXED64 = 1;
/** A length and that many bytes. */
export const DELIMITED = 2;
/** Fields up to an {@linkcode END_GROUP} of the same number. */
const START_GROUP = 3;
/** The end of a group. */
const END_GROUP = 4;
/** Four bytes. */
export const FIXED32 = 5;

/** The maximum nesting depth of groups, as in other implementations. */
const DEPTH_MAX = 100;

/** A cursor over one encoded message. Every method advances it, and throws a `WireError` on invalid input. */
export class Reader {
  readonly bytes: Uint8Array;
  /** The current offset. */
  at: number;
  /** Where the message ends. */
  readonly end: number;

  /** Starts to read at `start`. */
  constructor(bytes: Uint8Array, start: number, end: number) {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
  }

  /** Reads a tag: the field number times 8, plus the wire type. */
  tag(): number {
    const first = this.bytes[this.at]!;
    if (first >= 8 && first < 0x80 && this.at < this.end) {
      this.at++;
      return first;
    }
    const tag = this.uint();
    if (tag > 0xFFFF_FFFF || tag < 8) throw malformed(`${tag} is not a valid tag`);
    return Number(tag);
  }

  /** A varint: a number, or a bigint where a number cannot hold it. */
  uint(): number | bigint {
    const { bytes } = this;
    // Fast path: nearly all tags, lengths and flags fit in one byte.
    if (this.at < this.end && bytes[this.at]! < 0x80) return bytes[this.at++]!;
    let low = 0;
    // Seven bytes are 49 bits, which a number holds exactly.
    for (let scale = 1; scale < 2 ** 49; scale *= 128) {
      const byte = this.#byte(bytes);
      low += (byte & 0x7F) * scale;
      if (byte < 0x80) return low;
    }
    // Four more bits still fit. Every member's uid ends here.
    if (this.at < this.end && bytes[this.at]! < 16) return low + bytes[this.at++]! * 2 ** 49;
    let value = BigInt(low);
    for (let shift = 49n;; shift += 7n) {
      const byte = this.#byte(bytes);
      // The tenth byte has one bit left of 64.
      if (shift === 63n && byte > 1) throw malformed("a number has more than 64 bits");
      value |= BigInt(byte & 0x7F) << shift;
      if (byte < 0x80) break;
    }
    return value <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(value) : value;
  }

  /** A varint that must be a safe integer. */
  count(): number {
    const value = this.uint();
    if (typeof value === "number") return value;
    throw malformed(`${value} is too large`);
  }

  /** A varint of 32 bits; higher ones are cut off, as other implementations do. */
  uint32(): number {
    const value = this.uint();
    return typeof value === "number" ? value >>> 0 : Number(value & 0xFFFF_FFFFn);
  }

  /** Skips a length-delimited value, and returns the offset at which its content starts. */
  delimited(): number {
    const isShort = this.at < this.end && this.bytes[this.at]! < 0x80;
    const length = isShort ? this.bytes[this.at++]! : Number(this.uint());
    if (length > this.end - this.at) throw malformed("a field is truncated");
    const start = this.at;
    this.at += length;
    return start;
  }

  /** Skips an unknown field. */
  skip(tag: number, depth = 0): void {
    const kind = tag & 7;
    if (kind === VARINT) this.uint();
    else if (kind === FIXED64) this.#move(8);
    else if (kind === DELIMITED) this.delimited();
    else if (kind === FIXED32) this.#move(4);
    else if (kind === START_GROUP) this.#skipGroup(tag, depth);
    else throw malformed(kind === END_GROUP ? "a group ends without a start" : `${kind} is not a valid wire type`);
  }

  #skipGroup(start: number, depth: number): void {
    if (depth === DEPTH_MAX) throw malformed(`groups are nested more than ${DEPTH_MAX} deep`);
    const end = start - START_GROUP + END_GROUP;
    for (let tag = this.tag(); tag !== end; tag = this.tag()) this.skip(tag, depth + 1);
  }

  #move(count: number): void {
    if (count > this.end - this.at) throw malformed("a field is truncated");
    this.at += count;
  }

  #byte(bytes: Uint8Array): number {
    if (this.at >= this.end) throw malformed("a number is truncated");
    return bytes[this.at++]!;
  }
}

/** Creates the error for an invalid envelope. */
export function malformed(why: string): WireError {
  return new WireError("malformed", `Cannot decode an envelope: ${why}`);
}
