/**
 * Members on the wire.
 * @module
 */

import { DELIMITED, malformed, Reader, type StringCache, VARINT } from "../../remote/wire/spi.ts";
import { type MemberRecord, STATUSES } from "../membership/member.ts";
import type { Update } from "../membership/messages.ts";
import { TEXT_MAX } from "./limits.ts";
import { type Decoded, RecentRecords } from "./recent_records.ts";
import { Writer } from "./writer.ts";

const scratch = new Writer();

// Records are immutable and sent repeatedly, so each one's encoding is cached for its lifetime.
const known: WeakMap<MemberRecord, Uint8Array> = new WeakMap();

/** Encodes a record or an update. The returned bytes are shared and must not be modified. */
export function encodeRecord(record: MemberRecord | Update): Uint8Array {
  let bytes = known.get(record);
  if (bytes === undefined) known.set(record, bytes = encode(record));
  return bytes;
}

function encode(record: MemberRecord | Update): Uint8Array {
  scratch.clear();
  scratch.string(1, record.id);
  scratch.string(2, record.addr);
  scratch.uint(3, STATUSES.indexOf(record.status));
  scratch.uint(16, record.uid);
  scratch.uint(17, record.incarnation);
  scratch.uint(18, record.version);
  if ("from" in record) {
    scratch.string(19, record.from);
    scratch.bool(20, record.isPortClosed);
  }
  scratch.uint(21, record.goneMs ?? 0);
  scratch.bool(22, record.isForgotten ?? false);
  return scratch.finish();
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

// Decoding does not depend on the node, so all nodes of a process share this cache.
const recent = new RecentRecords();

/**
 * The position of an embedded message. Protocol Buffers allows it to arrive in several parts, which are merged by
 * concatenating their bytes.
 */
export class Embedded {
  /** The number of its field; 0 where there is none. */
  field = 0;
  #start = 0;
  #end = 0;
  // Where further parts begin and end.
  #more: number[] | undefined;

  /** Consumes the field at the reader's position. Among the fields of a `oneof`, the last one wins. */
  take(reader: Reader, field: number): void {
    const start = reader.delimited();
    if (field === this.field) (this.#more ??= []).push(start, reader.at);
    else {
      this.field = field;
      this.#start = start;
      this.#end = reader.at;
      this.#more = undefined;
    }
  }

  /** Resets for the next message. */
  clear(): void {
    this.field = 0;
    this.#more = undefined;
  }

  /** Decodes the message as a member record, from the buffer of `reader`. */
  record(reader: Reader, strings: StringCache): MemberRecord {
    if (this.#more === undefined) return decodeRecord(reader, this.#start, this.#end, strings);
    const all = this.reader(reader.bytes);
    return decodeRecord(all, all.at, all.end, strings);
  }

  /** A reader over the message. `bytes` must be the buffer that `take` read from. */
  reader(bytes: Uint8Array): Reader {
    const more = this.#more;
    if (more === undefined) return new Reader(bytes, this.#start, this.#end);
    let length = this.#end - this.#start;
    for (let i = 0; i < more.length; i += 2) length += more[i + 1]! - more[i]!;
    const all = new Uint8Array(length);
    all.set(bytes.subarray(this.#start, this.#end));
    let at = this.#end - this.#start;
    for (let i = 0; i < more.length; i += 2) {
      all.set(bytes.subarray(more[i]!, more[i + 1]!), at);
      at += more[i + 1]! - more[i]!;
    }
    return new Reader(all, 0, length);
  }
}

/**
 * Decodes a record of a member.
 *
 * @throws {WireError} When a field is missing or out of range.
 */
export function decodeRecord(reader: Reader, start: number, end: number, strings: StringCache): MemberRecord {
  const { bytes } = reader;
  return recent.get(bytes, start, end, () => decode(bytes, start, end, strings)).record;
}

/**
 * Decodes an update: a record and, for a suspicion, the node that reports it.
 *
 * @throws {WireError} When a field is missing or out of range.
 */
export function decodeUpdate(reader: Reader, start: number, end: number, strings: StringCache): Update {
  const { bytes } = reader;
  return recent.get(bytes, start, end, () => decode(bytes, start, end, strings)).update;
}

function decode(bytes: Uint8Array, start: number, end: number, strings: StringCache): Decoded {
  const reader = new Reader(bytes, start, end);
  const record: Mutable<MemberRecord> = { id: "", uid: 0, addr: "", incarnation: 0, status: "up", version: 0 };
  let from = "";
  let isPortClosed = false;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === (1 << 3 | DELIMITED)) record.id = text(reader, strings);
    else if (tag === (2 << 3 | DELIMITED)) record.addr = text(reader, strings);
    else if (tag === (3 << 3 | VARINT)) record.status = STATUSES[reader.uint32()] ?? "down";
    else if (tag === (16 << 3 | VARINT)) record.uid = reader.count();
    else if (tag === (17 << 3 | VARINT)) record.incarnation = reader.count();
    else if (tag === (18 << 3 | VARINT)) record.version = reader.count();
    else if (tag === (19 << 3 | DELIMITED)) from = text(reader, strings);
    else if (tag === (20 << 3 | VARINT)) isPortClosed = reader.uint() !== 0;
    else if (tag === (21 << 3 | VARINT)) record.goneMs = reader.count();
    else if (tag === (22 << 3 | VARINT)) record.isForgotten = reader.uint() !== 0;
    else reader.skip(tag);
  }
  if (record.id === "") throw malformed("a member has no name");
  checkAddress(record.addr);
  return { record, update: { ...record, from, isPortClosed } };
}

/** A host without blanks, or an IPv6 address in brackets; then a port. */
const ADDRESS = /^(?:\[[0-9a-fA-F:.]+\]|[^\s:[\]]+):(\d{1,5})$/;

/**
 * Validates an address and returns it. An invalid address would be gossiped to every node, and each would dial it.
 *
 * @throws {WireError} When it is not "host:port".
 */
export function checkAddress(addr: string): string {
  const port = Number(ADDRESS.exec(addr)?.[1]);
  if (port > 0 && port <= 65_535) return addr;
  throw malformed(`the address "${addr}" is not "host:port"`);
}

/**
 * Reads a name, or another short text.
 *
 * @throws {WireError} When it is too long, or not valid UTF-8.
 */
export function text(reader: Reader, strings: StringCache): string {
  const start = reader.delimited();
  // A UTF-16 unit takes at most three bytes, so anything longer is rejected without decoding.
  const length = reader.at - start;
  const value = length > TEXT_MAX * 3 ? undefined : strings.decode(reader.bytes, start, reader.at);
  if (value === undefined || value.length > TEXT_MAX) {
    throw malformed(`a name of ${length} bytes is too long: the limit is ${TEXT_MAX} characters`);
  }
  return value;
}

/** Reads 32 bits. */
export function fixed32(reader: Reader, tag: number): number {
  const { bytes, at } = reader;
  // `skip` checks the bounds.
  reader.skip(tag);
  return (bytes[at]! | bytes[at + 1]! << 8 | bytes[at + 2]! << 16 | bytes[at + 3]! << 24) >>> 0;
}
