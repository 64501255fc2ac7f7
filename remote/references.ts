/**
 * The addresses and streams in one message, reply or chunk. Encoding only finds them, because a message may wait, and
 * the connection that it finally takes decides whether they can travel.
 * @module
 */

import { ignore, type LiveReader, type LiveWriter, ValueError } from "../src/spi.ts";
import type { Addresses } from "./addresses/addresses.ts";
import { RawWriter } from "./wire/raw_payload.ts";

/** Why a stream with a reader is refused. */
export const LOCKED_STREAM = "is being read, or was sent before: create a new stream for each message";

/** Collects the references while a payload is encoded. */
export class OutgoingReferences implements LiveWriter {
  /** Whether the payload has neither an address nor a stream. */
  isEmpty = true;
  /** The streams, in the order of their tags. They are not touched until the payload is written, or has failed. */
  streams: Set<ReadableStream> | undefined;
  readonly raw: RawWriter | undefined;
  readonly #addresses: Addresses | undefined;

  /** `mayBeRaw` is false if the peer is known not to take raw payloads. */
  constructor(addresses: Addresses | undefined, mayBeRaw = true) {
    this.raw = mayBeRaw ? new RawWriter() : undefined;
    this.#addresses = addresses;
  }

  tagOf(part: object): Record<string, unknown> | undefined {
    if (part instanceof ReadableStream) return { $Stream: this.#addStream(part) };
    const address = this.#addresses?.encode(part);
    if (address === undefined) return undefined;
    this.isEmpty = false;
    return { $Addr: address };
  }

  /** Cancels the streams that were not sent. They stay locked, or a second attempt would send them as empty streams. */
  cancel(reason: unknown): void {
    for (const source of this.streams ?? []) {
      if (!source.locked) source.getReader().cancel(reason).catch(ignore("The stream has no reader to tell"));
    }
  }

  #addStream(source: ReadableStream): number {
    this.streams ??= new Set();
    if (source.locked || this.streams.has(source)) throw new ValueError(LOCKED_STREAM);
    this.isEmpty = false;
    return this.streams.add(source).size - 1;
  }
}

/** Resolves the references while a payload is decoded. */
export class IncomingReferences implements LiveReader {
  readonly #addresses: Addresses | undefined;
  readonly #streamAt: ((index: unknown) => ReadableStream) | undefined;

  /** `streamAt` accepts one of the streams that the payload's frame has announced. */
  constructor(addresses: Addresses | undefined, streamAt?: (index: unknown) => ReadableStream) {
    this.#addresses = addresses;
    this.#streamAt = streamAt;
  }

  typeNamed(name: string): { decode(data: unknown): unknown } | undefined {
    if (name === "Addr") return this.#addresses;
    return name === "Stream" && this.#streamAt !== undefined ? { decode: this.#streamAt } : undefined;
  }
}
