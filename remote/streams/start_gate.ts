/**
 * Limits what a server reads from the sources of streams that have no reader.
 *
 * The size of a chunk is unknown until it has been read, and a subscription that is not read overflows. So the streams
 * are told apart by the type of the message that they answer, and downloads hold back no subscription of another type.
 * @module
 */

/** What the first chunk of a stream counts until its source has given it, unless the last value was smaller. */
const FIRST_CHUNK_BYTES = 262_144;

/** Starts the streams of one message type on one connection, while few of their chunks wait. */
export class StartGate<S> {
  readonly #bytesMax: number;
  readonly #start: (stream: S) => void;
  /** The streams whose sources may not be read yet, oldest first. */
  readonly #held: Set<S> = new Set();
  /** The streams without a reader whose sources are asked for their first chunks. */
  readonly #starting: Set<S> = new Set();
  #queuedBytes = 0;
  /** What a stream in `#starting` counts. Small values show subscriptions, which may overflow if they are held. */
  #firstChunkBytes = FIRST_CHUNK_BYTES;

  constructor(bytesMax: number, start: (stream: S) => void) {
    this.#bytesMax = bytesMax;
    this.#start = start;
  }

  /** Starts a new stream as soon as there is room. */
  add(stream: S): void {
    this.#held.add(stream);
    this.#startHeld();
  }

  /** Forgets a stream that has a reader, has given a chunk, or has ended. */
  remove(stream: S): void {
    this.#held.delete(stream);
    if (this.#starting.delete(stream)) this.#startHeld();
  }

  /** Counts bytes that have begun to wait, or with a negative number have stopped. */
  count(bytes: number): void {
    this.#queuedBytes += bytes;
    if (this.#held.size > 0) this.#startHeld();
  }

  /** Notes the size of a chunk that is a value, and not bytes. */
  noteValue(bytes: number): void {
    if (this.#held.size > 0) this.#firstChunkBytes = Math.min(bytes, FIRST_CHUNK_BYTES);
  }

  /** Starts none of the held streams. */
  close(): void {
    this.#held.clear();
  }

  #startHeld(): void {
    for (const stream of this.#held) {
      if (this.#queuedBytes + this.#starting.size * this.#firstChunkBytes >= this.#bytesMax) return;
      this.#held.delete(stream);
      this.#starting.add(stream);
      this.#start(stream);
    }
    this.#firstChunkBytes = FIRST_CHUNK_BYTES;
  }
}
