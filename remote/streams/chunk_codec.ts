/**
 * Converts the chunks and the errors of streams to what the wire carries, and back.
 * @module
 */

import type { MessageErrorOptions } from "../../mod.ts";
import type { Addresses } from "../addresses/addresses.ts";
import { errorOf, faultOfStream } from "../faults.ts";
import { decodeWith, encodeWith, json } from "../json.ts";
import { IncomingReferences, OutgoingReferences } from "../references.ts";
import type { Fault } from "../wire/envelope.ts";
import type { EncodedChunk } from "./pieces.ts";

const VALUES = json();

const globals = globalThis as { Buffer?: { isBuffer(value: unknown): boolean; from(buffer: ArrayBufferLike): object } };

/** What a {@linkcode ChunkCodec} knows of its connection. */
export interface ChunkCodecOptions {
  /** The node at the other end. */
  readonly node: string;
  /** The largest frame that the peer takes. */
  readonly frameBytesMax: number;
  /** The addresses in messages and chunks, unless the peer runs Cinema-rs. */
  readonly addresses: Addresses | undefined;
}

/** The codec for the streams of one connection. */
export class ChunkCodec {
  /** How errors name a stream. */
  readonly about: Pick<MessageErrorOptions, "target" | "messageType">;
  /** Reads a payload that has no streams. */
  readonly references: IncomingReferences;
  readonly #options: ChunkCodecOptions;

  constructor(options: ChunkCodecOptions) {
    this.about = { target: options.node, messageType: "(stream)" };
    this.references = new IncomingReferences(options.addresses);
    this.#options = options;
  }

  /** Encodes a value. Bytes are passed on without a copy. */
  encode(chunk: unknown): EncodedChunk {
    if (chunk instanceof Uint8Array) {
      return { kind: globals.Buffer?.isBuffer(chunk) ? "buffer" : "bytes", bytes: chunk };
    }
    const references = new OutgoingReferences(this.#options.addresses);
    const bytes = encodeWith(VALUES, chunk, references) as Uint8Array;
    if (references.streams === undefined) return { kind: "value", bytes };
    throw new TypeError("Cannot send a chunk: a part of it is a stream. Send that in a message or reply of its own");
  }

  /** Decodes a chunk whose bytes have a buffer of their own. */
  decode({ kind, bytes }: EncodedChunk): unknown {
    if (kind === "value") return decodeWith(VALUES, bytes, this.references);
    return kind === "buffer" && globals.Buffer !== undefined ? globals.Buffer.from(bytes.buffer) : bytes;
  }

  faultOf(error: unknown): Fault {
    return faultOfStream(error, this.#options.frameBytesMax);
  }

  /** A `Rejection` arrives as one, and any other error as a `RemoteFailure`. */
  errorOf(fault: Fault): unknown {
    const error = errorOf(fault, this.about, Infinity);
    return fault.code === "failed" ? error.cause : error;
  }
}
