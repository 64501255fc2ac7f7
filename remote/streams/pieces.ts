/**
 * What both ends of a stream must agree on: the sizes and costs of the pieces in which its chunks travel. See "Streams"
 * in `proto/README.md`.
 * @module
 */

import type { Fault } from "../wire/envelope.ts";

/** The largest piece of a chunk. */
export const PIECE_BYTES_MAX = 65_536;

/** The smallest piece besides the last of its chunk. A receiver would need much memory for a chunk in tiny pieces. */
export const PIECE_BYTES_MIN = 1_024;

/** What a piece costs besides its payload, so that the credit also bounds the number of small chunks. */
export const PIECE_OVERHEAD = 256;

/** The first credit of a stream in a message. It is small, because the server has not asked for that stream. */
export const MESSAGE_CREDIT = 4_096;

/** The first credit of a stream in a reply. */
export const REPLY_CREDIT = 65_536;

/** The form of a chunk: the text of a value, a `Uint8Array`, or a `Buffer`. */
export type ChunkKind = "value" | "bytes" | "buffer";

/** A whole chunk. */
export interface EncodedChunk {
  readonly kind: ChunkKind;
  readonly bytes: Uint8Array;
}

/** Why a stream is over: the peer has ended or cancelled it, perhaps with a fault, or this side has. */
export type StreamEnding =
  | { readonly by: "peer"; readonly fault: Fault | undefined }
  | { readonly by: "self"; readonly error: unknown };

/** Callbacks from the two state machines to their driver. */
export interface StreamEffects {
  /** There is something to write. */
  wantFlush(): void;
  /** A stream was opened (1), or is over (-1). */
  counted(change: 1 | -1): void;
}

/** The largest piece that the remaining credit allows. */
export function pieceBytesMax(credit: number): number {
  return Math.min(PIECE_BYTES_MAX, Math.max(PIECE_BYTES_MIN, credit));
}
