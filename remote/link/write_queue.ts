/**
 * Writes the frames of one connection in batches.
 * @module
 */

import type { FrameWriter } from "../wire/frame_writer.ts";
import { joined } from "../wire/slab.ts";
import type { FrameConnection } from "./link.ts";

/** Large writes are split into pieces of this size, so that each completed piece shows that a slow peer is alive. */
const PIECE_BYTES = 262_144;

/** A batch stops gathering this long after the previous write began, so a sender that computes is not held back. */
const GATHER_MS = 1;

/** A batch has stopped growing when this many microtasks add nothing. A sender takes one for each level of `await`. */
const QUIET_MICROTASKS = 8;

/** Its `then` queues a microtask. On Node.js, `queueMicrotask` also creates an async resource. */
const RESOLVED: Promise<void> = Promise.resolve();

interface WriteListener {
  /** The time of the connection's clock. */
  now(): number;
  /** Called before each batch is taken, to append frames that have waited for their turn. */
  fill?(): void;
  /** The writer's contents are being handed to the connection. */
  flushed(bytes: number): void;
  /** Returns a frame to write ahead of the writer's contents, if there is one. */
  preamble?(): Uint8Array | undefined;
  /** A write failed. */
  failed(error: unknown): void;
}

/** Writes frames in batches. Frames appended during a write go into the next one, so a burst needs few writes. */
export class WriteQueue {
  readonly #connection: FrameConnection;
  readonly #writer: FrameWriter;
  readonly #listener: WriteListener;
  #isWriting = false;
  #isScheduled = false;
  #isStopped = false;
  #drained: PromiseWithResolvers<void> | undefined;
  #lastWrite: Promise<void> = RESOLVED;
  #hasProgressed = true;

  constructor(connection: FrameConnection, writer: FrameWriter, listener: WriteListener) {
    this.#connection = connection;
    this.#writer = writer;
    this.#listener = listener;
  }

  /** Whether a write is pending and has made no progress since the last call. */
  isStuck(): boolean {
    const isStuck = this.#isWriting && !this.#hasProgressed;
    this.#hasProgressed = false;
    return isStuck;
  }

  /** Schedules a write of the buffered frames. */
  schedule(): void {
    if (this.#isWriting || this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    RESOLVED.then(() => this.#flush());
  }

  /** Resolves when everything was written, or nothing more can be. */
  drained(): Promise<void> {
    const isIdle = !this.#isWriting && !this.#isScheduled && this.#writer.length === 0;
    if (this.#isStopped || isIdle) return Promise.resolve();
    this.#drained ??= Promise.withResolvers<void>();
    this.schedule();
    return this.#drained.promise;
  }

  /** Stops writing. Resolves when the current write has finished or failed. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#drained?.resolve();
    return this.#lastWrite;
  }

  #flush(): void {
    this.#isScheduled = false;
    // `fill` may have scheduled this call just before its own batch began.
    if (this.#isStopped || this.#isWriting) return;
    this.#listener.fill?.();
    if (this.#writer.length === 0) return this.#drained?.resolve();
    const bytes = this.#writer.take();
    this.#isWriting = true;
    this.#hasProgressed = true;
    this.#listener.flushed(bytes.length);
    this.#lastWrite = this.#write(bytes, this.#listener.preamble?.());
  }

  /** Writes one batch, and then begins the next. */
  async #write(frames: Uint8Array, preamble: Uint8Array | undefined): Promise<void> {
    const gatherUntil = this.#listener.now() + GATHER_MS;
    const { pieceBytes = PIECE_BYTES } = this.#connection;
    const bytes = preamble === undefined ? frames : joined(preamble, frames);
    try {
      for (let at = 0; at < bytes.length; at += pieceBytes) {
        await this.#connection.write(bytes.length > pieceBytes ? bytes.subarray(at, at + pieceBytes) : bytes);
        this.#hasProgressed = true;
      }
    } catch (error) {
      this.stop();
      return this.#listener.failed(error);
    }
    // On Deno a write ends within a few microtasks, so a loop of awaited tells would cause a write for every five. The
    // next batch may fill for as long as it grows. Only microtasks pass, so it still leaves before any timer or I/O.
    for (let seen = 0; seen < this.#writer.length && this.#listener.now() < gatherUntil;) {
      seen = this.#writer.length;
      for (let left = QUIET_MICROTASKS; left > 0; left--) await undefined;
    }
    this.#isWriting = false;
    this.#writer.recycle(frames);
    this.#flush();
  }
}
