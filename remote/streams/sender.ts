/**
 * The state machine for the streams that one connection sends. It cuts chunks into pieces, within each stream's credit,
 * and lets the streams take turns.
 *
 * Whatever the peer grants, a stream holds at most one chunk beyond `READ_AHEAD_BYTES`. A server also limits those
 * chunks together; see `start_gate.ts`.
 * @module
 */

import { Queue } from "../../src/actor/spi.ts";
import { unreadBytesMax } from "../limits.ts";
import { borrowBytes, releaseBytes } from "../wire/buffer_pool.ts";
import type { Fault } from "../wire/envelope.ts";
import type { FrameWriter } from "../wire/frame_writer.ts";
import {
  type ChunkKind,
  type EncodedChunk,
  PIECE_BYTES_MAX,
  PIECE_BYTES_MIN,
  PIECE_OVERHEAD,
  pieceBytesMax,
  REPLY_CREDIT,
  type StreamEffects,
  type StreamEnding,
} from "./pieces.ts";
import { StartGate } from "./start_gate.ts";

/** Pieces wait for their turn while the writer has this many bytes. With two more, it fills an encrypted record. */
const BATCH_BYTES = 131_072;

/** How far a source is read ahead of a busy connection, so that a burst of small chunks does not overrun it. */
const READ_AHEAD_BYTES = 65_536;

/** The limits of a {@linkcode StreamSender}. */
export interface StreamSenderOptions {
  /** The limit of the peer. */
  readonly frameBytesMax: number;
  /** The limit of each {@linkcode StartGate}. Only a server sets it. */
  readonly waitingBytesMax?: number | undefined;
}

/** Where the chunks of a stream come from. */
export interface ChunkSource {
  /** The stream wants another chunk. */
  resume(): void;
  /** The stream takes no more chunks. */
  stop(ending: StreamEnding): void;
}

interface QueuedChunk {
  /** The bytes that are not written yet. */
  rest: Uint8Array;
  /** The borrowed copy of bytes that had to wait. */
  copy: Uint8Array | undefined;
  readonly kind: ChunkKind;
  /** The kind of each piece but the last. */
  readonly partKind: ChunkKind | "part";
}

/** A stream that this side sends. */
export class OutgoingStream {
  readonly id: number;
  readonly source: ChunkSource;
  readonly gate: StartGate<OutgoingStream>;
  readonly chunks: Queue<QueuedChunk> = new Queue();
  /** It is `"held"` while its source may not be read yet, and `"draining"` while the end waits behind chunks. */
  state: "held" | "open" | "draining" | "ended" = "held";
  /** The source's error, once it has ended with one. */
  fault: Fault | undefined;
  /** The cost of the chunks that wait. */
  queued = 0;
  /** The cost of all pieces so far. A piece may be sent while this is below `limit`. */
  sent = 0;
  limit: number;

  constructor(id: number, credit: number, source: ChunkSource, gate: StartGate<OutgoingStream>) {
    this.id = id;
    this.limit = credit;
    this.source = source;
    this.gate = gate;
  }

  /** Whether the next chunk should be read from the source. */
  get wantsChunk(): boolean {
    return this.state !== "held" && this.queued < Math.min(READ_AHEAD_BYTES, this.limit - this.sent);
  }
}

/** Tracks the outgoing streams of one connection, until the peer releases them. */
export class StreamSender {
  readonly #writer: FrameWriter;
  readonly #effects: StreamEffects;
  readonly #frameBytesMax: number;
  readonly #waitingBytesMax: number;
  readonly #streams: Map<number, OutgoingStream> = new Map();
  /** The streams that have a piece and credit for it, in the order of their turns. */
  readonly #turns: Set<OutgoingStream> = new Set();
  /** The gate of each message type. */
  readonly #gates: Map<string, StartGate<OutgoingStream>> = new Map();
  /** The sum of the streams' `queued`. */
  #queued = 0;
  #nextId = 1;

  constructor(writer: FrameWriter, effects: StreamEffects, options: StreamSenderOptions) {
    this.#writer = writer;
    this.#effects = effects;
    this.#frameBytesMax = options.frameBytesMax;
    this.#waitingBytesMax = options.waitingBytesMax ?? Infinity;
  }

  /** How many streams are open. */
  get size(): number {
    return this.#streams.size;
  }

  /** The id that the next stream gets. */
  get nextId(): number {
    return this.#nextId;
  }

  /** Opens a stream of a message of this type, or of its reply. */
  open(credit: number, source: ChunkSource, messageType: string): OutgoingStream {
    const gate = this.#gates.get(messageType) ?? new StartGate(this.#waitingBytesMax, (stream) => this.#start(stream));
    this.#gates.set(messageType, gate);
    const stream = new OutgoingStream(this.#nextId++, credit, source, gate);
    this.#streams.set(stream.id, stream);
    gate.add(stream);
    this.#effects.counted(1);
    return stream;
  }

  /**
   * Sends a chunk. Bytes that are too many for the peer to join arrive as several chunks.
   *
   * @throws {RangeError} If a value is too large for the peer, or too many bytes wait for it.
   */
  send(stream: OutgoingStream, { kind, bytes }: EncodedChunk): void {
    if (stream.state !== "open") return;
    const isTooLarge = bytes.length > this.#frameBytesMax;
    if (isTooLarge && kind === "value") {
      throw new RangeError(
        `Cannot send a chunk of ${bytes.length} bytes: the reader's frameBytesMax is ${this.#frameBytesMax}`,
      );
    }
    if (bytes.length > READ_AHEAD_BYTES && this.#queued >= unreadBytesMax(this.#waitingBytesMax)) {
      throw new RangeError(
        `Cannot send a chunk: ${this.#queued} bytes of streams wait for this connection's readers. ` +
          "Open fewer streams at a time, use smaller chunks, or raise the server's sendBytesMax",
      );
    }
    const chunk: QueuedChunk = { rest: bytes, copy: undefined, kind, partKind: isTooLarge ? kind : "part" };
    stream.chunks.push(chunk);
    if (kind === "value") stream.gate.noteValue(bytes.length);
    this.#count(stream, bytes.length + PIECE_OVERHEAD);
    stream.gate.remove(stream);
    // Small chunks have more room, so that they need not take turns with a transfer.
    const hasRoom = this.#writer.length < (bytes.length < PIECE_BYTES_MIN ? 2 : 1) * BATCH_BYTES;
    if (hasRoom && stream.chunks.length === 1 && stream.sent < stream.limit) this.#writePiece(stream);
    else this.#advance(stream);
    // The source may fill its buffer again.
    if (stream.chunks.length === 0 || kind === "value") return;
    chunk.copy = borrowBytes(chunk.rest.length);
    chunk.copy.set(chunk.rest);
    chunk.rest = chunk.copy;
  }

  /** Sends the end after the chunks. The stream counts until its release, so that a close cannot cut it short. */
  end(stream: OutgoingStream, fault?: Fault): void {
    if (stream.state !== "open") return;
    stream.state = "draining";
    stream.fault = fault;
    stream.gate.remove(stream);
    this.#advance(stream);
  }

  /** Appends the pieces whose turn it is, and at least one. Called before each write. */
  fill(): void {
    if (this.#turns.size === 0) return;
    for (const stream of this.#turns) {
      // A turn is counted in bytes, or a stream of small chunks would starve beside a transfer.
      const end = stream.sent + PIECE_BYTES_MAX;
      while (stream.sent < end && this.#turns.delete(stream)) this.#writePiece(stream);
      if (this.#writer.length >= BATCH_BYTES) return;
    }
  }

  /** Handles a grant, which is the stream's credit in all. One of at least `REPLY_CREDIT` shows a reader. */
  grant(id: number, limit: number): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    if (limit >= REPLY_CREDIT) {
      if (stream.state === "held") stream.state = "open";
      stream.gate.remove(stream);
    }
    stream.limit = Math.max(stream.limit, limit);
    this.#advance(stream);
  }

  /** Forgets a stream, and stops its source. */
  release(id: number, ending: StreamEnding): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    this.#streams.delete(id);
    this.#turns.delete(stream);
    stream.gate.remove(stream);
    this.#count(stream, -stream.queued);
    stream.state = "ended";
    stream.source.stop(ending);
    this.#effects.counted(-1);
  }

  /** Fails the streams that wait for credit. Their readers get `fault`, and their sources `error`. */
  failStarved(error: Error, fault: Fault): void {
    for (const stream of this.#streams.values()) {
      if (stream.state !== "open" || stream.sent < stream.limit) continue;
      this.end(stream, fault);
      stream.source.stop({ by: "self", error });
    }
  }

  /** Stops every source, because the connection has ended. */
  lost(error: Error): void {
    for (const gate of this.#gates.values()) gate.close();
    for (const id of this.#streams.keys()) this.release(id, { by: "self", error });
  }

  #count(stream: OutgoingStream, bytes: number): void {
    stream.queued += bytes;
    this.#queued += bytes;
    stream.gate.count(bytes);
  }

  #start(stream: OutgoingStream): void {
    stream.state = "open";
    this.#advance(stream);
  }

  /** Takes the next step that the stream's chunks and credit allow. */
  #advance(stream: OutgoingStream): void {
    if (stream.wantsChunk) stream.source.resume();
    if (stream.chunks.length > 0) {
      if (stream.sent >= stream.limit) return;
      this.#turns.add(stream);
      this.#effects.wantFlush();
    } else if (stream.state === "draining" && stream.limit > 0) {
      // Without any credit, the stream's reply may still be queued, and the end must not overtake it.
      stream.state = "ended";
      this.#writer.append({ stream: { kind: "end", id: stream.id, count: 0 }, fault: stream.fault });
      this.#effects.wantFlush();
    }
  }

  #writePiece(stream: OutgoingStream): void {
    const chunk = stream.chunks.first!;
    const bytesMax = pieceBytesMax(Math.min(stream.limit - stream.sent, this.#frameBytesMax - PIECE_OVERHEAD));
    const isLast = chunk.rest.length <= bytesMax;
    const payload = isLast ? chunk.rest : chunk.rest.subarray(0, bytesMax);
    if (isLast) stream.chunks.shift();
    else chunk.rest = chunk.rest.subarray(bytesMax);
    this.#count(stream, -payload.length - (isLast ? PIECE_OVERHEAD : 0));
    stream.sent += payload.length + PIECE_OVERHEAD;
    this.#writer.appendPiece(isLast ? chunk.kind : chunk.partKind, stream.id, payload);
    if (isLast && chunk.copy !== undefined) releaseBytes(chunk.copy);
    this.#effects.wantFlush();
    this.#advance(stream);
  }
}
