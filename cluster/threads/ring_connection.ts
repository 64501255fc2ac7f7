/**
 * A connection between two threads in shared memory: a ring buffer for each direction, with one writer and one reader.
 * There is no lock, so a thread that dies at any point cannot block the other.
 * @module
 */

import type { Address } from "../../remote/mod.ts";
import { type FrameConnection, WORD_BYTES } from "../../remote/spi.ts";
import { CinemaError, systemClock } from "../../src/actor/spi.ts";
import { GatherPause } from "./gather.ts";
import { BYTES_PER_TURN, MAIN_BUFFER_BYTES, POLL_MS, READS_PER_TURN, SLEEPS_AFTER_POLL } from "./limits.ts";

/** A turn of the event loop that takes this long shows that the thread is busy, so its reader must catch up. */
const SLOW_TURN_MS = 2;

/** How long a reader catches up: enough to copy much of a ring, and too short for small messages to delay timers. */
const CATCH_UP_MS = 1;

/** From this size on, a write is aligned in {@linkcode staging} first. */
const STAGED_BYTES_MIN = 4_096;

/** Gives bytes the alignment of their place in a ring: two copies by words take a third of the time of one by bytes. */
const staging = new Uint8Array(32_768);

// The 32-bit words before the bytes of a ring. READ and WRITTEN count bytes and wrap around. They are a cache line
// apart, because different cores write them.
const WRITTEN = 0;
const READER_SLEEPS = 1;
const CLOSED = 2;
const READ = 16;
const WRITER_SLEEPS = 17;
const HEADER_BYTES = 128;

/** Allocates the memory that both ends of a new connection share. The `capacity` of a ring is a power of two. */
export function newRings(capacity: number): SharedArrayBuffer {
  return new SharedArrayBuffer(2 * (HEADER_BYTES + capacity));
}

/** One end of a connection. */
export class RingConnection implements FrameConnection {
  readonly remote: Address;
  readonly pieceBytes: number | undefined;
  /** How often this end has written. */
  writes = 0;
  readonly #incoming: Ring;
  readonly #outgoing: Ring;
  readonly #onClose: () => void;
  /** Bytes that the last read has returned. They are a view of the ring, so the next read frees them. */
  #lent = 0;
  #bytesInTurn = 0;
  /** Until this time the reader does not yield. */
  #catchesUpUntil = 0;
  #sleepsBeforePoll = SLEEPS_AFTER_POLL;
  #isClosed = false;

  /** Creates one end. `isClient` is true for the thread that dialed. */
  constructor(
    rings: SharedArrayBuffer,
    { remote, isClient, onClose }: { remote: Address; isClient: boolean; onClose: () => void },
  ) {
    this.remote = remote;
    this.#incoming = new Ring(rings, isClient ? 0 : rings.byteLength / 2);
    this.#outgoing = new Ring(rings, isClient ? rings.byteLength / 2 : 0);
    this.#onClose = onClose;
    // A ring between two workers is smaller than the default piece.
    if (this.#outgoing.capacity === MAIN_BUFFER_BYTES) this.pieceBytes = MAIN_BUFFER_BYTES;
  }

  read(): Promise<Uint8Array | undefined> {
    return this.readRest(0);
  }

  async readRest(missing: number): Promise<Uint8Array | undefined> {
    const ring = this.#incoming;
    ring.free(this.#lent);
    this.#bytesInTurn += Math.max(this.#lent, BYTES_PER_TURN / READS_PER_TURN);
    this.#lent = 0;
    // Finishing a frame before yielding saves its message a turn of the event loop.
    const canFinishFrame = missing > 0 && missing <= ring.used;
    if (this.#bytesInTurn >= BYTES_PER_TURN && !canFinishFrame) {
      this.#bytesInTurn = 0;
      if (systemClock.now() >= this.#catchesUpUntil) await this.#yield();
    }
    while (!this.#isClosed) {
      // Read the flag before `used`: the other side may write its last bytes and close between the two reads.
      const { isClosed } = ring;
      if (ring.used > 0) {
        // The rest of a large frame is only one message, and each further read would wake the writer.
        const bytes = ring.peek(Math.max(missing, BYTES_PER_TURN - this.#bytesInTurn));
        this.#lent = bytes.length;
        return bytes;
      }
      if (isClosed) break;
      await this.#waitForBytes();
    }
    return undefined;
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.writes++;
    const ring = this.#outgoing;
    for (let at = 0; at < bytes.length;) {
      if (ring.isClosed) throw new CinemaError(`Cannot write to ${this.remote.hostname}: the connection is closed`);
      if (ring.used === ring.capacity) await ring.sleep(WRITER_SLEEPS, ring.capacity);
      else at += ring.put(at === 0 ? bytes : bytes.subarray(at));
    }
    for (const pause = new GatherPause(); pause.goesOn();) await undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#outgoing.close();
    this.#incoming.close();
    this.#onClose();
  }

  async #yield(): Promise<void> {
    const since = systemClock.now();
    await systemClock.yield();
    const now = systemClock.now();
    if (now - since >= SLOW_TURN_MS) this.#catchesUpUntil = now + CATCH_UP_MS;
  }

  /**
   * Waking a sleeping thread takes longer than an ask, so the reader first polls briefly, yielding to the event loop
   * between checks. It skips polling if a recent poll found nothing.
   */
  async #waitForBytes(): Promise<void> {
    const ring = this.#incoming;
    if (this.#sleepsBeforePoll > 0) this.#sleepsBeforePoll--;
    else {
      const until = systemClock.now() + POLL_MS;
      this.#bytesInTurn = 0;
      do await systemClock.yield(); while (ring.used === 0 && !ring.isClosed && systemClock.now() < until);
      if (ring.used > 0) return;
      this.#sleepsBeforePoll = SLEEPS_AFTER_POLL;
    }
    await ring.sleep(READER_SLEEPS, 0);
  }
}

/** The ring buffer for one direction of a connection. */
class Ring {
  readonly capacity: number;
  readonly #words: Int32Array;
  readonly #bytes: Uint8Array;

  constructor(memory: SharedArrayBuffer, offset: number) {
    this.capacity = memory.byteLength / 2 - HEADER_BYTES;
    this.#words = new Int32Array(memory, offset, HEADER_BYTES / 4);
    this.#bytes = new Uint8Array(memory, offset + HEADER_BYTES, this.capacity);
  }

  get used(): number {
    return (Atomics.load(this.#words, WRITTEN) - Atomics.load(this.#words, READ)) | 0;
  }

  get isClosed(): boolean {
    return Atomics.load(this.#words, CLOSED) === 1;
  }

  /** Writes as many bytes as fit, and returns their number. */
  put(bytes: Uint8Array): number {
    const start = Atomics.load(this.#words, WRITTEN) & (this.capacity - 1);
    const length = Math.min(bytes.length, this.capacity - this.used);
    const beforeEnd = Math.min(length, this.capacity - start);
    this.#copy(beforeEnd === bytes.length ? bytes : bytes.subarray(0, beforeEnd), start);
    if (beforeEnd < length) this.#copy(bytes.subarray(beforeEnd, length), 0);
    Atomics.add(this.#words, WRITTEN, length);
    this.#wake(READER_SLEEPS);
    return length;
  }

  /** Returns a view of up to `lengthMax` contiguous unread bytes, which is valid until they are freed. */
  peek(lengthMax: number): Uint8Array {
    const start = Atomics.load(this.#words, READ) & (this.capacity - 1);
    return this.#bytes.subarray(start, start + Math.min(this.used, lengthMax));
  }

  free(length: number): void {
    Atomics.add(this.#words, READ, length);
    this.#wake(WRITER_SLEEPS);
  }

  /**
   * Sleeps while the ring holds exactly `used` bytes, or returns undefined if there is no need to wait. The flag is set
   * before the check, and the other side clears it after each change, so no wake-up is lost.
   */
  sleep(flag: number, used: number): Promise<unknown> | undefined {
    Atomics.store(this.#words, flag, 1);
    if (this.used !== used || this.isClosed) return undefined;
    const { async, value } = Atomics.waitAsync(this.#words, flag, 1);
    return async ? value : undefined;
  }

  close(): void {
    Atomics.store(this.#words, CLOSED, 1);
    // Always notify: the other thread may have died between clearing a flag and waking this thread.
    for (const flag of [READER_SLEEPS, WRITER_SLEEPS]) {
      Atomics.store(this.#words, flag, 0);
      Atomics.notify(this.#words, flag);
    }
  }

  #copy(bytes: Uint8Array, start: number): void {
    if (bytes.length < STAGED_BYTES_MIN) return this.#bytes.set(bytes, start);
    const offset = start % WORD_BYTES;
    const step = staging.length - WORD_BYTES;
    for (let at = 0; at < bytes.length; at += step) {
      const piece = bytes.subarray(at, at + step);
      staging.set(piece, offset);
      this.#bytes.set(staging.subarray(offset, offset + piece.length), start + at);
    }
  }

  #wake(flag: number): void {
    if (Atomics.exchange(this.#words, flag, 0) === 1) Atomics.notify(this.#words, flag);
  }
}
