/**
 * The addresses and streams in one message, reply or chunk. Encoding only finds them, because a message may wait, and
 * the connection that it finally takes decides whether they can travel.
 * @module
 */

import { ignore, type LiveReader, type LiveWriter, ValueError } from "../../src/actor/spi.ts";
import { RawWriter } from "../wire/raw_payload.ts";

/** Why a stream with a reader is refused. */
export const LOCKED_STREAM = "is being read, or was sent before: create a new stream for each message";

/** Converts between an actor's address and the data of its tag. */
export interface AddressCodec {
  /** Returns `undefined` if the object is not an address, and throws if it is one that cannot travel. */
  encode(part: object): object | undefined;
  /** Throws if the tag is damaged. */
  decode(data: unknown): object;
}

/** Collects the references while a payload is encoded. */
export class OutgoingReferences implements LiveWriter {
  /** Whether the payload has neither an address nor a stream. */
  isEmpty = true;
  /** The streams, in the order of their tags. They are not read until the payload is written, or has failed. */
  streams: Set<ReadableStream> | undefined;
  readonly raw: RawWriter | undefined;
  readonly #addresses: AddressCodec | undefined;
  /** Set between `hold` and `release`. */
  #holders: ReadableStreamDefaultReader[] | undefined;

  /** `mayBeRaw` is false if the peer is known not to take raw payloads. */
  constructor(addresses: AddressCodec | undefined, mayBeRaw = true) {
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

  /** Whether a stream has a reader, other than that of {@linkcode hold}. */
  get isLocked(): boolean {
    return this.#holders === undefined && this.streams?.values().some(({ locked }) => locked) === true;
  }

  /**
   * Locks the streams while their message waits. Node.js cancels an unlocked body when its `Response` is collected, and
   * it would arrive as an empty stream.
   */
  hold(): void {
    if (!this.isLocked) this.#holders ??= this.streams?.values().map((source) => source.getReader()).toArray();
  }

  /** Undoes {@linkcode hold}. */
  release(): void {
    for (const holder of this.#holders ?? []) holder.releaseLock();
    this.#holders = undefined;
  }

  /** Cancels the streams that were not sent. They stay locked, or a second attempt would send them as empty streams. */
  cancel(reason: unknown): void {
    this.release();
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
  readonly #addresses: AddressCodec | undefined;
  readonly #streamAt: ((index: unknown) => ReadableStream) | undefined;

  /** `streamAt` accepts one of the streams that the payload's frame has announced. */
  constructor(addresses: AddressCodec | undefined, streamAt?: (index: unknown) => ReadableStream) {
    this.#addresses = addresses;
    this.#streamAt = streamAt;
  }

  typeNamed(name: string): { decode(data: unknown): unknown } | undefined {
    if (name === "Addr") return this.#addresses;
    return name === "Stream" && this.#streamAt !== undefined ? { decode: this.#streamAt } : undefined;
  }
}
