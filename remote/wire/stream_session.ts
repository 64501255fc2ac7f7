/**
 * The state machine for the streams of one connection. It is the same on both sides.
 *
 * Each stream has its own credit, so one that nobody reads holds up no other. The window starts small, and grows to
 * what its reader takes in two round trips. A larger one would only queue in the network, in front of small messages.
 * @module
 */

import { Queue } from "../../src/spi.ts";
import type { Fault, StreamFields, WireEnvelope } from "./envelope.ts";
import type { FrameWriter } from "./frame_writer.ts";
import { PART_BYTES_MIN } from "./reply_parts.ts";
import { FIRST_CREDIT, type StreamBudget } from "./stream_budget.ts";
import { WireError } from "./wire_error.ts";

/** The largest piece of a chunk. A sender reads this far ahead of a busy connection, if it has the credit. */
const PIECE_BYTES_MAX = 65_536;

/** What a piece costs besides its payload, so that the credit also bounds the number of small chunks. */
const PIECE_OVERHEAD = 256;

/** What a window may grow by. */
const SHARE_MAX = 16_777_216;

/** A shorter round trip counts as this long, because each side may be busy for a few milliseconds. */
const ROUND_TRIP_MIN_MS = 4;

/** Pieces wait for their turn while the writer has this many bytes. With two more, it fills an encrypted record. */
const BATCH_BYTES = 131_072;

/** A stream that this side sends. */
export interface Outgoing {
  readonly id: number;
  /** The cost of all pieces so far. A piece may be sent while this is below `limit`. */
  sent: number;
  limit: number;
  /** The chunks that are not written yet. `partKind` is the kind of each piece but the last. */
  readonly chunks: Queue<{ rest: Uint8Array; readonly kind: Kind; readonly partKind: Kind }>;
  /** The cost of those chunks. */
  queued: number;
  /** What follows them. */
  ending?: Ending | undefined;
  /** Called when the next chunk is wanted; set by the driver. */
  wake?: (() => void) | undefined;
  /** Called once, when the stream is over for any reason. */
  readonly released: (reason: Ending) => void;
}

type Kind = StreamFields["kind"];

/** Why a stream is over: the peer's `fault`, or an `error` of this side. With neither, nothing went wrong. */
export interface Ending {
  readonly fault?: Fault | undefined;
  readonly error?: unknown;
}

/** A stream that this side receives. It outlives its connection, so that what has arrived can still be read. */
export class Incoming {
  readonly id: number;
  readonly pieces: Queue<WireEnvelope> = new Queue();
  /** What follows the pieces. */
  ending: Ending | undefined;
  /** Called when a piece or the end has arrived; set by the driver. */
  wake: (() => void) | undefined;
  received = 0;
  taken = 0;
  limit = 0;
  /** What it holds of the budget. */
  share = 0;
  /** What the program has of it; set by the driver. */
  readable: WeakRef<ReadableStream> | undefined;
  /** The grant that is being timed, which has raised the limit `from` one number `to` another. */
  mark: Readonly<Record<"at" | "from" | "to" | "taken", number>> | undefined;

  constructor(id: number) {
    this.id = id;
  }
}

/** The limits of a session, and its callbacks. */
export interface StreamSessionOptions {
  readonly side: "server" | "client";
  readonly budget: StreamBudget;
  /** Streams that may be open in each direction: the lower limit of the two sides. */
  readonly streamsMax: number;
  /** The largest frame that the peer takes. */
  readonly frameBytesMax: number;
  readonly now: () => number;
  /** There is something to write. */
  readonly wantFlush: () => void;
  /** A stream is over, so a pending close may be able to finish. */
  readonly fewerOpen?: () => void;
}

/** Tracks the open streams of one connection, and their credit. */
export class StreamSession {
  readonly outgoing: Map<number, Outgoing> = new Map();
  readonly incoming: Map<number, Incoming> = new Map();
  readonly #writer: FrameWriter;
  readonly #options: StreamSessionOptions;
  /** The streams that have a piece and credit for it, in the order of their turns. */
  readonly #turns: Set<Outgoing> = new Set();
  #lastId = 0;
  #roundTripMs = Infinity;

  constructor(writer: FrameWriter, options: StreamSessionOptions) {
    this.#writer = writer;
    this.#options = options;
  }

  /** Opens a stream. If its message is queued, it has no credit until the peer has that, and so cannot overtake it. */
  open(isQueued: boolean, released: Outgoing["released"]): Outgoing {
    const limit = isQueued ? 0 : FIRST_CREDIT[this.#options.side === "server" ? "client" : "server"];
    const stream: Outgoing = { id: ++this.#lastId, sent: 0, limit, chunks: new Queue(), queued: 0, released };
    this.outgoing.set(stream.id, stream);
    return stream;
  }

  /** Whether the next chunk should be read from the source. */
  wants({ queued, limit, sent }: Outgoing): boolean {
    return queued < Math.min(PIECE_BYTES_MAX, limit - sent);
  }

  /** Sends a chunk. Bytes that are too many for the peer to join arrive as several chunks. */
  send(stream: Outgoing, kind: Kind, bytes: Uint8Array): void {
    if (!this.outgoing.has(stream.id)) return;
    const isCut = kind !== "value" && bytes.length > this.#options.frameBytesMax;
    const chunk = { rest: bytes, kind, partKind: isCut ? kind : "part" as const };
    stream.chunks.push(chunk);
    stream.queued += bytes.length + PIECE_OVERHEAD;
    // Small chunks have more room, so that they need not take turns with a transfer.
    const hasRoom = this.#writer.length < (bytes.length < PART_BYTES_MIN ? 2 : 1) * BATCH_BYTES;
    if (hasRoom && stream.chunks.length === 1 && stream.sent < stream.limit) this.#writePiece(stream);
    else this.#advance(stream);
    // The source may fill its buffer again.
    if (stream.chunks.length > 0 && kind !== "value") chunk.rest = new Uint8Array(chunk.rest);
  }

  /** Sends the end. The stream stays open until the peer confirms it, so that a close cannot cut it short. */
  end(stream: Outgoing, fault?: Fault): void {
    if (stream.chunks.length > 0) stream.ending = { fault };
    else if (this.outgoing.has(stream.id)) this.#write({ stream: { kind: "end", id: stream.id, count: 0 }, fault });
  }

  /** Appends the pieces whose turn it is, and at least one. Called before each write. */
  fill(): void {
    for (const stream of this.#turns) {
      // A turn is counted in bytes, or a stream of small chunks would starve beside a transfer.
      const end = stream.sent + PIECE_BYTES_MAX;
      while (stream.sent < end && this.#turns.delete(stream)) this.#writePiece(stream);
      if (this.#writer.length >= BATCH_BYTES) return;
    }
  }

  /** Accepts a stream that a message announces. Throws if there is no room for it, which refuses the message. */
  accept(id: number): Incoming {
    const { budget, side, streamsMax } = this.#options;
    if (this.incoming.size >= streamsMax || budget.isFull) {
      throw new RangeError("Too many streams are open. Read or cancel each one, or raise serverReceiveBytesMax");
    }
    const stream = new Incoming(id);
    this.incoming.set(id, stream);
    budget.streams++;
    this.#setShare(stream, budget.shareOf(PIECE_BYTES_MAX - FIRST_CREDIT[side], 0));
    stream.limit = this.#windowOf(stream);
    this.#write({ stream: { kind: "grant", id, count: stream.limit } });
    return stream;
  }

  /** Releases a stream that a message announces, without accepting it. */
  decline(id: number): void {
    this.#write({ stream: { kind: "release", id, count: 0 } });
  }

  /** Takes the next piece for the reader, and returns its credit. */
  take(stream: Incoming): WireEnvelope | undefined {
    const piece = stream.pieces.shift();
    if (piece === undefined) return undefined;
    stream.taken += piece.payload.length + PIECE_OVERHEAD;
    if (stream.ending !== undefined) this.#keepUnread(stream);
    else if (stream.limit - stream.taken <= 0.75 * this.#windowOf(stream)) this.#grant(stream);
    return piece;
  }

  /** Takes no more of a stream. Its reader gets `ending` after the pieces, and its source gets `reason`. */
  release(id: number, ending: Ending, reason?: Fault): void {
    const stream = this.incoming.get(id);
    if (stream === undefined) return;
    this.incoming.delete(id);
    this.#options.budget.streams--;
    this.#keepUnread(stream);
    stream.ending = ending;
    this.#write({ stream: { kind: "release", id, count: 0 }, fault: reason });
    stream.wake?.();
    this.#options.fewerOpen?.();
  }

  /** Handles a frame of a stream. Those of a released stream are dropped, because they may have been on their way. */
  receive(envelope: WireEnvelope): void {
    const { kind, id, count } = envelope.stream!;
    if (kind === "end") return this.release(id, { fault: envelope.fault });
    if (kind !== "grant" && kind !== "release") return this.#receivePiece(this.incoming.get(id), envelope);
    const stream = this.outgoing.get(id);
    if (stream === undefined) return;
    if (kind === "release") return this.#drop(stream, { fault: envelope.fault });
    stream.limit = Math.max(stream.limit, count);
    this.#advance(stream);
  }

  /** Ends every stream, because the connection has ended. */
  lost(error: Error): void {
    for (const id of this.incoming.keys()) this.release(id, { error });
    for (const stream of this.outgoing.values()) this.#drop(stream, { error });
  }

  #drop(stream: Outgoing, reason: Ending): void {
    this.outgoing.delete(stream.id);
    this.#turns.delete(stream);
    stream.released(reason);
    this.#options.fewerOpen?.();
  }

  #advance(stream: Outgoing): void {
    if (this.wants(stream)) stream.wake?.();
    if (stream.sent >= stream.limit || stream.chunks.length === 0) return;
    this.#turns.add(stream);
    this.#options.wantFlush();
  }

  #writePiece(stream: Outgoing): void {
    const chunk = stream.chunks.first!;
    const bytesMax = Math.min(pieceBytesMax(stream.limit - stream.sent), this.#options.frameBytesMax - PIECE_OVERHEAD);
    const isLast = chunk.rest.length <= bytesMax;
    const payload = isLast ? chunk.rest : chunk.rest.subarray(0, bytesMax);
    if (isLast) stream.chunks.shift();
    else chunk.rest = chunk.rest.subarray(bytesMax);
    stream.queued -= payload.length + (isLast ? PIECE_OVERHEAD : 0);
    stream.sent += payload.length + PIECE_OVERHEAD;
    this.#writer.appendPiece(isLast ? chunk.kind : chunk.partKind, stream.id, payload);
    if (stream.ending !== undefined) this.end(stream, stream.ending.fault);
    this.#options.wantFlush();
    this.#advance(stream);
  }

  #receivePiece(stream: Incoming | undefined, piece: WireEnvelope): void {
    if (stream === undefined) return;
    const { length } = piece.payload;
    const isTiny = piece.stream!.kind === "part" && length < PART_BYTES_MIN;
    if (stream.received >= stream.limit || length > pieceBytesMax(stream.limit - stream.received) || isTiny) {
      throw new WireError("malformed", `Unexpected piece of stream ${stream.id}: it has no credit, or a wrong size`);
    }
    const { mark, received: start } = stream;
    stream.received += length + PIECE_OVERHEAD;
    if (mark !== undefined && start >= mark.from && stream.received >= mark.to) this.#grow(stream, length);
    stream.pieces.push(piece);
    stream.wake?.();
  }

  #grant(stream: Incoming): void {
    const { taken, limit: from } = stream;
    stream.limit = taken + this.#windowOf(stream);
    stream.mark ??= { at: this.#options.now(), from, to: stream.limit, taken };
    this.#write({ stream: { kind: "grant", id: stream.id, count: stream.limit } });
  }

  /** Called when a grant is used up. The shortest time that this has taken on the connection is a round trip. */
  #grow(stream: Incoming, arrived: number): void {
    const { share, taken, mark } = stream;
    const ms = Math.max(ROUND_TRIP_MIN_MS, this.#options.now() - mark!.at);
    this.#roundTripMs = Math.min(this.#roundTripMs, ms);
    const wanted = 2 * (taken - mark!.taken + arrived) * this.#roundTripMs / ms;
    const { budget, side } = this.#options;
    const allowed = Math.min(Math.floor(wanted) - FIRST_CREDIT[side], budget.shareOf(SHARE_MAX, share));
    stream.mark = undefined;
    if (allowed > share) this.#setShare(stream, allowed);
  }

  #windowOf({ share }: Incoming): number {
    return FIRST_CREDIT[this.#options.side] + share;
  }

  /** A stream that has ended holds the budget for as long as it holds pieces. */
  #keepUnread(stream: Incoming): void {
    this.#setShare(stream, Math.min(stream.share, stream.received - stream.taken));
  }

  #setShare(stream: Incoming, share: number): void {
    this.#options.budget.shares += share - stream.share;
    stream.share = share;
  }

  #write(frame: Partial<WireEnvelope>): void {
    this.#writer.append(frame);
    this.#options.wantFlush();
  }
}

function pieceBytesMax(credit: number): number {
  return Math.min(PIECE_BYTES_MAX, Math.max(PART_BYTES_MIN, credit));
}
