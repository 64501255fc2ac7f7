/**
 * The frames on a cluster port of Cinema-rs 0.1: an envelope of the type `cluster`, whose payload holds gossip or the
 * envelope of a message.
 * @module
 */

import {
  decodeEnvelope,
  DELIMITED,
  type FrameDecoder,
  FrameWriter,
  Reader,
  type StringCache,
  VARINT,
} from "../../remote/spi.ts";
import { Writer } from "../wire/writer.ts";
import { ACTORS_MAX, GOSSIP_MEMBERS_MAX } from "./limits.ts";

/** A decoded cluster frame. */
export interface ClusterFrame {
  /** The node id that the sender claims. */
  readonly sender: string;
  /** Whether it answers something. */
  readonly isResponse: boolean;
  /** What it holds. */
  readonly content: ClusterContent;
}

/**
 * Decodes the decoder's current frame. As in Cinema-rs, the message type is ignored.
 *
 * @throws {WireError} When the frame is malformed.
 */
export function decodeClusterFrame(decoder: FrameDecoder, strings: StringCache): ClusterFrame {
  const { senderNode: sender, isResponse, payload } = decodeEnvelope(decoder, strings);
  return { sender, isResponse, content: readClusterMessage(payload, strings) };
}

/** Larger buffers are not reused, so that one large message does not hold memory for the life of the connection. */
const BUFFER_BYTES_KEPT = 262_144;

/** Encodes the frames of one side of a connection, one after another. */
export class ClusterFrameWriter {
  readonly #node: string;
  readonly #isResponse: boolean;
  readonly #frames: FrameWriter = new FrameWriter();
  #payload: Writer = new Writer();

  /** Creates a writer for either the responses or the requests of `node`. */
  constructor(node: string, isResponse: boolean) {
    this.#node = node;
    this.#isResponse = isResponse;
  }

  /** Appends the encoded envelope of a message. */
  appendEnvelope(envelope: Uint8Array): void {
    writeEnvelope(this.#payload, envelope);
    this.#append();
  }

  /** Appends gossip. */
  appendGossip(gossip: Gossip): void {
    writeGossip(this.#payload, gossip);
    this.#append();
  }

  /**
   * Removes and returns the buffered bytes, which stay valid until passed to {@linkcode ClusterFrameWriter.recycle}.
   */
  take(): Uint8Array {
    return this.#frames.take();
  }

  /** Makes a buffer from `take()` available for reuse. */
  recycle(taken: Uint8Array): void {
    this.#frames.recycle(taken);
  }

  #append(): void {
    const payload = this.#payload.finish();
    if (payload.length > BUFFER_BYTES_KEPT) this.#payload = new Writer();
    else this.#payload.clear();
    this.#frames.append({ messageType: "cluster", payload, senderNode: this.#node, isResponse: this.#isResponse });
  }
}

/** The node statuses, indexed by their number on the wire. */
export const NODE_STATUSES = ["up", "suspect", "down"] as const;

/** A node's status in gossip. */
export type NodeStatus = typeof NODE_STATUSES[number];

/** A node, as another reports it. */
export interface NodeInfo {
  /** Its name. */
  readonly id: string;
  /** The node's advertised `host:port`. */
  readonly addr: string;
  /** The node's status, according to the reporter. */
  readonly status: NodeStatus;
}

/** Where an actor lives, as a node reports it. */
export interface ActorLocation {
  /** Its name. */
  readonly actorId: string;
  /** The node that hosts it. */
  readonly nodeId: string;
  /** What kind of actor it is. */
  readonly actorType: string;
}

/** All that a node knows. */
export interface Gossip {
  /** The nodes, the sender first. */
  readonly members: readonly NodeInfo[];
  /** The actors, those of other nodes included. */
  readonly actors: readonly ActorLocation[];
  /** Whether the lists were truncated at our limits. If so, a missing entry may still exist. */
  readonly isCut?: boolean;
}

/** The content of a cluster frame, or `undefined` if it is of an unknown kind. */
export type ClusterContent =
  | { readonly kind: "envelope"; readonly bytes: Uint8Array }
  | { readonly kind: "gossip"; readonly gossip: Gossip }
  | undefined;

/** The fields of a `ClusterMessage`. */
const ENVELOPE = 1;
const GOSSIP = 2;

/** Writes a `ClusterMessage` that holds the encoded envelope of a message. */
export function writeEnvelope(writer: Writer, envelope: Uint8Array): void {
  writer.bytes(ENVELOPE, envelope);
}

/** Writes a `ClusterMessage` that holds gossip. */
export function writeGossip(writer: Writer, { members, actors }: Gossip): void {
  writer.message(GOSSIP, () => {
    for (const { id, addr, status } of members) {
      writer.message(1, () => {
        writer.string(1, id);
        writer.string(2, addr);
        writer.uint(3, NODE_STATUSES.indexOf(status));
      });
    }
    for (const { actorId, nodeId, actorType } of actors) {
      writer.message(2, () => {
        writer.string(1, actorId);
        writer.string(2, nodeId);
        writer.string(3, actorType);
      });
    }
  });
}

/**
 * Reads a `ClusterMessage`. As Protocol Buffers require, the last content field wins, merged with directly preceding
 * fields of the same kind.
 *
 * @throws {WireError} When the message is malformed.
 */
export function readClusterMessage(bytes: Uint8Array, strings: StringCache): ClusterContent {
  const reader = new Reader(bytes, 0, bytes.length);
  let envelope: Uint8Array[] = [];
  let gossip: FoundGossip | undefined;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === (ENVELOPE << 3 | DELIMITED)) {
      gossip = undefined;
      envelope.push(bytes.subarray(reader.delimited(), reader.at));
    } else if (tag === (GOSSIP << 3 | DELIMITED)) {
      envelope = [];
      readGossip(nested(reader), strings, gossip ??= { members: [], actors: [], isCut: false });
    } else reader.skip(tag);
  }
  if (gossip !== undefined) {
    const { members, actors, isCut } = gossip;
    return { kind: "gossip", gossip: isCut ? { members, actors, isCut } : { members, actors } };
  }
  // Concatenating encoded protobuf messages merges them.
  return envelope.length === 0 ? undefined : { kind: "envelope", bytes: joined(envelope) };
}

/** What was read of gossip so far. */
interface FoundGossip {
  readonly members: NodeInfo[];
  readonly actors: ActorLocation[];
  isCut: boolean;
}

function readGossip(reader: Reader, strings: StringCache, found: FoundGossip): void {
  const { members, actors } = found;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === (1 << 3 | DELIMITED)) {
      const member = nested(reader);
      if (members.length < GOSSIP_MEMBERS_MAX) members.push(readNode(member, strings));
      else found.isCut = true;
    } else if (tag === (2 << 3 | DELIMITED)) {
      const actor = nested(reader);
      if (actors.length < ACTORS_MAX) actors.push(readActor(actor, strings));
      else found.isCut = true;
    } else reader.skip(tag);
  }
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  if (parts.length === 1) return parts[0]!;
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

function readNode(reader: Reader, strings: StringCache): NodeInfo {
  let [id, addr, status]: [string, string, NodeStatus] = ["", "", "up"];
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === (1 << 3 | DELIMITED)) id = text(reader, strings);
    else if (tag === (2 << 3 | DELIMITED)) addr = text(reader, strings);
    // Cinema-rs also treats an unknown status as down.
    else if (tag === (3 << 3 | VARINT)) status = NODE_STATUSES[reader.uint32()] ?? "down";
    else reader.skip(tag);
  }
  return { id, addr, status };
}

function readActor(reader: Reader, strings: StringCache): ActorLocation {
  let [actorId, nodeId, actorType] = ["", "", ""];
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === (1 << 3 | DELIMITED)) actorId = text(reader, strings);
    else if (tag === (2 << 3 | DELIMITED)) nodeId = text(reader, strings);
    else if (tag === (3 << 3 | DELIMITED)) actorType = text(reader, strings);
    else reader.skip(tag);
  }
  return { actorId, nodeId, actorType };
}

function nested(reader: Reader): Reader {
  const start = reader.delimited();
  return new Reader(reader.bytes, start, reader.at);
}

function text(reader: Reader, strings: StringCache): string {
  const start = reader.delimited();
  return strings.decode(reader.bytes, start, reader.at);
}
