/**
 * Carries the `ReadableStream`s in messages and replies. A stream travels on the connection of its message.
 *
 * Until the message is written, its sender cancels the streams if it fails. From then on its receiver does.
 * @module
 */

import { CinemaError, ignore, type LiveType, type LiveTypes, queueInRootContext } from "../src/spi.ts";
import { ConnectionLostError } from "./errors.ts";
import { errorOf, faultOfStream, withoutValues } from "./faults.ts";
import { decodeWith, encodeWith, json } from "./json.ts";
import type { Fault, StreamFields, WireEnvelope } from "./wire/envelope.ts";
import type { FrameWriter } from "./wire/frame_writer.ts";
import { concatenated } from "./wire/reply_parts.ts";
import { type Incoming, type Outgoing, StreamSession, type StreamSessionOptions } from "./wire/stream_session.ts";
import { WireError } from "./wire/wire_error.ts";

const VALUES = json();

/** A payload needs this many bytes to name a stream, so the releases of a refused message are about as large as it. */
const TAG_BYTES_MIN = '{"$Stream":0}'.length;

/** Ends a received stream that the program has dropped. It holds its budget even if its connection is gone. */
const forgotten = new FinalizationRegistry<() => void>((cancel) => cancel());

const globals = globalThis as { Buffer?: { isBuffer(value: unknown): boolean; from(buffer: ArrayBufferLike): object } };

/** Writes a stream as its position among those of its message. Encoding and decoding are synchronous. */
class StreamType implements LiveType {
  readonly name = "Stream";
  /** Set while a message or reply is encoded, until {@linkcode take}. So a chunk can contain no stream. */
  isCollecting = false;
  /** The streams of the frame that is being handled. */
  arrived: { claim(at: number): ReadableStream | undefined; abort(error: unknown): void } | undefined;
  #found: ReadableStream[] | undefined;

  encode(part: object): number | undefined {
    if (!this.isCollecting || !(part instanceof ReadableStream)) return undefined;
    if (part.locked || this.#found?.includes(part)) throw new TypeError("The stream is being read, or was sent before");
    return (this.#found ??= []).push(part) - 1;
  }

  decode(at: unknown): ReadableStream {
    const stream = this.arrived?.claim(at as number);
    if (stream === undefined) throw new TypeError("The message has no such stream");
    return stream;
  }

  /** Stops collecting, and returns the streams that were found, if any. */
  take(): ReadableStream[] | undefined {
    const found = this.#found;
    this.#found = undefined;
    this.isCollecting = false;
    return found;
  }
}

/** The live type of streams. */
export const STREAM: StreamType = new StreamType();

/** Cancels the sources that have no reader. They stay locked, or a second attempt would send them as empty streams. */
export function cancelStreams(sources: readonly ReadableStream[] | undefined, reason: unknown): void {
  for (const source of sources ?? []) {
    if (!source.locked) source.getReader().cancel(reason).catch(ignore("Nobody reads it"));
  }
}

interface StreamsOptions extends StreamSessionOptions {
  /** The node at the other end. */
  readonly node: string;
  /** The largest chunk that this side takes. */
  readonly chunkBytesMax: number;
  /** The other live values that chunks may contain. */
  readonly live: LiveTypes;
}

/** Connects the `StreamSession` of a connection to the program's streams. */
export class Streams {
  readonly session: StreamSession;
  readonly #options: StreamsOptions;
  readonly #about: { readonly target: string; readonly messageType: string };
  #isGivenUp = false;

  constructor(writer: FrameWriter, options: StreamsOptions) {
    this.session = new StreamSession(writer, options);
    this.#options = options;
    this.#about = { target: options.node, messageType: "(stream)" };
  }

  get isIdle(): boolean {
    return this.session.outgoing.size === 0 && this.session.incoming.size === 0;
  }

  get delaysClose(): boolean {
    return !this.#isGivenUp && !this.isIdle;
  }

  /** From now on, a close waits only for messages. */
  giveUp(): void {
    this.#isGivenUp = true;
    this.#options.fewerOpen?.();
  }

  /** Why these streams cannot be sent now; undefined if they can. */
  refusalOf(sources: readonly ReadableStream[]): Error | undefined {
    const { streamsMax, node } = this.#options;
    if (streamsMax === 0) return new TypeError(`${node} takes no streams: it runs an earlier release, or Cinema-rs`);
    if (sources.some(({ locked }) => locked)) return new TypeError("The stream is being read, or was sent before");
    if (this.session.outgoing.size + sources.length <= streamsMax) return undefined;
    return new RangeError(`Too many streams to ${node} are open: the limit is ${streamsMax}. Read or cancel each one`);
  }

  /** Starts to send streams, and returns what announces them in their message. Check {@linkcode refusalOf} first. */
  open(sources: readonly ReadableStream[], isQueued = false): StreamFields {
    const ids = sources.map((source) => {
      const reader = source.getReader();
      const stream = this.session.open(isQueued, ({ fault, error }) => {
        // The peer may be one that `json(check)` guards against, so its reason constructs no objects.
        reader.cancel(fault ? this.#errorOf(withoutValues(fault)) : error).catch(ignore("Its reader is gone"));
      });
      queueInRootContext(() => void this.#pump(reader, stream));
      return stream.id;
    });
    return { kind: "open", id: ids[0]!, count: ids.length };
  }

  /** Handles a frame with the field `stream`. A message goes on to `to`; streams that it does not decode end there. */
  receive(envelope: WireEnvelope, to: { receive(envelope: WireEnvelope): void }): void {
    const opened = envelope.stream!;
    if (opened.kind === "end" && opened.id === 0) return this.giveUp();
    if (opened.kind !== "open") return this.session.receive(envelope);
    if (opened.count > Math.min(this.#options.streamsMax, envelope.payload.length / TAG_BYTES_MIN)) {
      throw new WireError("malformed", `Unexpected streams: the message cannot have ${opened.count}`);
    }
    const { session } = this;
    const claim = (at: number) => {
      const isNew = Number.isInteger(at) && at >= 0 && at < opened.count && !session.incoming.has(opened.id + at);
      return isNew ? this.#readable(session.accept(opened.id + at)) : undefined;
    };
    STREAM.arrived = { claim, abort: (error) => this.abort(opened, error) };
    try {
      to.receive(envelope);
    } finally {
      STREAM.arrived = undefined;
    }
    for (let at = 0; at < opened.count; at++) {
      if (!session.incoming.has(opened.id + at)) session.decline(opened.id + at);
    }
  }

  /** Cancels the streams of a message that has failed. One that has a reader goes on, as it does within a process. */
  abort({ id, count }: StreamFields, cause: unknown): void {
    const error = new CinemaError("Cannot read the rest of the stream: its message has failed", { cause });
    for (let at = 0; at < count; at++) this.#cancelIfUnlocked(this.session.incoming.get(id + at), error);
  }

  /** Cancels the received streams that have no reader, because the client closes. */
  cancelUnlocked(): void {
    if (this.isIdle) return;
    const error = new CinemaError("Cannot read the stream: it had no reader when its client was closed");
    for (const stream of this.session.incoming.values()) this.#cancelIfUnlocked(stream, error);
  }

  /** Ends every stream, because the connection has ended. */
  lost(cause: unknown): void {
    if (this.isIdle) return;
    const text = `Cannot finish the stream: the connection to ${this.#options.node} was lost`;
    this.session.lost(new ConnectionLostError(text, { ...this.#about, outcome: "unknown", cause }));
  }

  #cancelIfUnlocked(stream: Incoming | undefined, error: Error): void {
    if (stream !== undefined && !stream.readable!.deref()?.locked) this.#cancel(stream, error);
  }

  #cancel(stream: Incoming, error?: unknown): void {
    const reason = error === undefined ? undefined : faultOfStream(error, this.#options.frameBytesMax);
    if (stream.ending === undefined) this.session.release(stream.id, { error }, reason);
    while (stream.pieces.length > 0) this.session.take(stream);
  }

  async #pump(reader: ReadableStreamDefaultReader, stream: Outgoing): Promise<void> {
    const { session } = this;
    try {
      for (;;) {
        if (!session.wants(stream)) await wakeOf(stream);
        const { done, value } = await reader.read();
        if (done) return session.end(stream);
        const kind = !(value instanceof Uint8Array) ? "value" : globals.Buffer?.isBuffer(value) ? "buffer" : "bytes";
        session.send(stream, kind, kind === "value" ? encodeWith(VALUES, value, this.#options.live) : value);
      }
    } catch (error) {
      session.end(stream, faultOfStream(error, this.#options.frameBytesMax));
      reader.cancel(error).catch(ignore("The source itself has failed"));
    }
  }

  /** The stream has no queue of its own, because an error would discard the chunks in it. */
  #readable(stream: Incoming): ReadableStream {
    const cancel = (reason?: unknown) => this.#cancel(stream, reason);
    const readable = new ReadableStream({ pull: (to) => this.#pull(stream, to), cancel }, { highWaterMark: 0 });
    stream.readable = new WeakRef(readable);
    forgotten.register(readable, cancel);
    return readable;
  }

  async #pull(stream: Incoming, to: ReadableStreamDefaultController): Promise<void> {
    const { chunkBytesMax, live } = this.#options;
    const parts: Uint8Array[] = [];
    try {
      for (let length = 0;;) {
        if (stream.pieces.length === 0 && stream.ending === undefined) await wakeOf(stream);
        const piece = this.session.take(stream);
        if (piece === undefined) break;
        const { payload } = piece;
        const { kind } = piece.stream!;
        parts.push(payload);
        length += payload.length;
        if (length > chunkBytesMax) throw new RangeError(`A chunk exceeds frameBytesMax, which is ${chunkBytesMax}`);
        if (kind === "part") continue;
        // Bytes get a buffer of their own, which the reader may transfer.
        const isWhole = parts.length === 1 &&
          (kind === "value" || (length > 0 && payload.buffer.byteLength === length));
        const bytes = isWhole ? payload : concatenated(parts, length);
        if (kind === "value") return to.enqueue(decodeWith(VALUES, bytes, live));
        return to.enqueue(kind === "buffer" && globals.Buffer ? globals.Buffer.from(bytes.buffer) : bytes);
      }
      const { fault, error } = stream.ending!;
      if (fault === undefined && error === undefined) to.close();
      else to.error(fault ? this.#errorOf(fault) : error);
    } catch (error) {
      this.#cancel(stream, error);
      to.error(error);
    }
  }

  /** A `Rejection` arrives as one, and any other error as a `RemoteFailure`. */
  #errorOf(fault: Fault): unknown {
    const error = errorOf(fault, this.#about, Infinity);
    return fault.code === "failed" ? error.cause : error;
  }
}

function wakeOf(stream: Incoming | Outgoing): Promise<void> {
  return new Promise((resolve) =>
    stream.wake = () => {
      stream.wake = undefined;
      resolve();
    }
  );
}
