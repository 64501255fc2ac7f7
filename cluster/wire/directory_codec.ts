/**
 * Messages about the directory, as bytes.
 * @module
 */

import { DELIMITED, FIXED32, malformed, Reader, type StringCache, VARINT } from "../../remote/wire/spi.ts";
import type { DirectoryChange, DirectoryPage, DirectoryRequest } from "../directory/entry.ts";
import type { Handover } from "../directory/handovers.ts";
import type { MemberRecord } from "../membership/member.ts";
import { CHANGES_MAX } from "./limits.ts";
import { Embedded, encodeRecord, fixed32, text } from "./records.ts";
import type { Writer } from "./writer.ts";

/** A directory request or its answer. */
export interface DirectoryMessage {
  /** Which cluster it is for. */
  readonly cluster: number;
  /** The record of the sender. */
  readonly sender: MemberRecord;
  /** A request for the changes since a version, a page of those changes, or the handovers of a preamble. */
  readonly body:
    | { readonly kind: "request" } & DirectoryRequest
    | { readonly kind: "page"; readonly page: DirectoryPage }
    | { readonly kind: "handovers"; readonly handovers: readonly Handover[] };
}

/** Writes the fields of a message. */
export function writeDirectory(writer: Writer, { cluster, sender, body }: DirectoryMessage): void {
  writer.fixed32(1, cluster);
  writer.bytes(2, encodeRecord(sender));
  if (body.kind === "request") {
    return writer.message(3, () => {
      writer.uint(1, body.uid);
      writer.uint(2, body.since);
      writer.uint(3, body.compacted);
      writer.string(4, body.node ?? "");
      writer.uint(5, body.until ?? 0);
      writer.uint(6, body.bytesMax ?? 0);
    });
  }
  if (body.kind === "handovers") return writer.message(5, () => writeHandovers(writer, body.handovers));
  const { uid, since, version, changes, compacted, node = "" } = body.page;
  writer.message(4, () => {
    writer.uint(1, uid);
    writer.uint(2, since);
    writer.uint(3, version);
    for (const { name, actorType, entryUid, reason, addedIn = 0, predecessorReason = "" } of changes) {
      writer.message(4, () => {
        writer.string(1, name);
        writer.string(2, actorType ?? "");
        writer.uint(3, entryUid);
        writer.bool(4, actorType === undefined);
        writer.string(5, reason);
        writer.uint(6, addedIn);
        writer.string(7, predecessorReason);
      });
    }
    writer.uint(5, compacted);
    writer.string(6, node);
  });
}

function writeHandovers(writer: Writer, handovers: readonly Handover[]): void {
  for (const { name, node, uid, entryUid, addedIn, reason } of handovers) {
    writer.message(1, () => {
      writer.string(1, name);
      writer.string(2, node);
      writer.uint(3, uid);
      writer.uint(4, entryUid);
      writer.uint(5, addedIn);
      writer.string(6, reason);
    });
  }
}

/** An upper bound on the bytes of a handover. */
export function handoverBytesOf({ name, node, reason }: Handover): number {
  return HANDOVER_BYTES + UTF8.encode(name + node + reason).length;
}

/** Tags, lengths and three numbers. */
const HANDOVER_BYTES = 40;

const UTF8 = new TextEncoder();

/** The readers of the bodies, by their field. */
const BODIES = new Map([[3, readRequest], [4, readPage], [5, readHandovers]]);

/** Reads the fields of a message. */
export function readDirectory(reader: Reader, strings: StringCache): DirectoryMessage {
  let cluster = 0;
  const sender = new Embedded();
  const body = new Embedded();
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === (1 << 3 | FIXED32)) cluster = fixed32(reader, tag);
    else if (tag === (2 << 3 | DELIMITED)) sender.take(reader, 2);
    else if ((tag & 7) === DELIMITED && BODIES.has(tag >>> 3)) body.take(reader, tag >>> 3);
    else reader.skip(tag);
  }
  const inside = body.reader(reader.bytes);
  const said = BODIES.get(body.field)?.(inside, strings);
  const record = sender.field === 0 ? undefined : sender.record(reader, strings);
  if (record === undefined || said === undefined) throw malformed("a message about the directory is incomplete");
  return { cluster, sender: record, body: said };
}

function readRequest(reader: Reader, strings: StringCache): DirectoryMessage["body"] {
  let [uid, since, compacted, node, until, bytesMax] = [0, 0, 0, "", 0, 0];
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === (1 << 3 | VARINT)) uid = reader.count();
    else if (tag === (2 << 3 | VARINT)) since = reader.count();
    else if (tag === (3 << 3 | VARINT)) compacted = reader.count();
    else if (tag === (4 << 3 | DELIMITED)) node = text(reader, strings);
    else if (tag === (5 << 3 | VARINT)) until = reader.count();
    else if (tag === (6 << 3 | VARINT)) bytesMax = reader.count();
    else reader.skip(tag);
  }
  return {
    kind: "request",
    uid,
    since,
    compacted,
    ...node && { node },
    ...until && { until },
    ...bytesMax && { bytesMax },
  };
}

function readPage(reader: Reader, strings: StringCache): DirectoryMessage["body"] {
  let [uid, since, version, compacted, node] = [0, 0, 0, 0, ""];
  const changes: DirectoryChange[] = [];
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === (1 << 3 | VARINT)) uid = reader.count();
    else if (tag === (2 << 3 | VARINT)) since = reader.count();
    else if (tag === (3 << 3 | VARINT)) version = reader.count();
    else if (tag === (5 << 3 | VARINT)) compacted = reader.count();
    else if (tag === (6 << 3 | DELIMITED)) node = text(reader, strings);
    else if (tag === (4 << 3 | DELIMITED)) {
      if (changes.length === CHANGES_MAX) throw malformed(`a page has more than ${CHANGES_MAX} changes`);
      const start = reader.delimited();
      changes.push(readChange(new Reader(reader.bytes, start, reader.at), strings));
    } else reader.skip(tag);
  }
  return { kind: "page", page: { uid, since, version, changes, compacted, ...node && { node } } };
}

function readHandovers(reader: Reader, strings: StringCache): DirectoryMessage["body"] {
  const handovers: Handover[] = [];
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === (1 << 3 | DELIMITED)) {
      if (handovers.length === CHANGES_MAX) throw malformed(`a message has more than ${CHANGES_MAX} handovers`);
      const start = reader.delimited();
      handovers.push(readHandover(new Reader(reader.bytes, start, reader.at), strings));
    } else reader.skip(tag);
  }
  return { kind: "handovers", handovers };
}

function readHandover(reader: Reader, strings: StringCache): Handover {
  let [name, node, uid, entryUid, addedIn, reason] = ["", "", 0, 0, 0, ""];
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === (1 << 3 | DELIMITED)) name = text(reader, strings);
    else if (tag === (2 << 3 | DELIMITED)) node = text(reader, strings);
    else if (tag === (3 << 3 | VARINT)) uid = reader.count();
    else if (tag === (4 << 3 | VARINT)) entryUid = reader.count();
    else if (tag === (5 << 3 | VARINT)) addedIn = reader.count();
    else if (tag === (6 << 3 | DELIMITED)) reason = text(reader, strings);
    else reader.skip(tag);
  }
  return { name, node, uid, entryUid, addedIn, reason };
}

function readChange(reader: Reader, strings: StringCache): DirectoryChange {
  let [name, actorType, entryUid, isRemoved, reason] = ["", "", 0, false, ""];
  let [addedIn, predecessorReason] = [0, ""];
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === (1 << 3 | DELIMITED)) name = text(reader, strings);
    else if (tag === (2 << 3 | DELIMITED)) actorType = text(reader, strings);
    else if (tag === (3 << 3 | VARINT)) entryUid = reader.count();
    else if (tag === (4 << 3 | VARINT)) isRemoved = reader.uint() !== 0;
    else if (tag === (5 << 3 | DELIMITED)) reason = text(reader, strings);
    else if (tag === (6 << 3 | VARINT)) addedIn = reader.count();
    else if (tag === (7 << 3 | DELIMITED)) predecessorReason = text(reader, strings);
    else reader.skip(tag);
  }
  if (name === "") throw malformed("an entry of the directory has no name");
  // Drop the fields that do not apply, so that a change is unambiguously a removal or a registration.
  if (isRemoved) return { name, actorType: undefined, entryUid: 0, reason };
  // A literal is much faster than a spread.
  const change = addedIn === 0
    ? { name, actorType, entryUid, reason: "" }
    : { name, actorType, entryUid, reason: "", addedIn };
  return predecessorReason === "" ? change : { ...change, predecessorReason };
}
