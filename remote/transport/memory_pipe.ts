/**
 * One direction of a connection of a `MemoryNetwork`, with the faults that can be injected into it.
 * @module
 */

import type { Clock, ClockTimer, Random } from "../../src/actor/spi.ts";
import { joined } from "../wire/slab.ts";

/** The faults that a `MemoryNetwork` injects. All are off by default. */
export interface Faults {
  /**
   * Whether writes are randomly split and merged before they are read.
   *
   * @default {false}
   */
  readonly split?: boolean;
  /**
   * The minimum and maximum delay of a write, in milliseconds. Bytes stay in order.
   *
   * @default {[0, 0]}
   */
  readonly delayMs?: readonly [number, number];
  /**
   * The probability, from 0 to 1, that a write is only partly delivered and then breaks its connection.
   *
   * @default {0}
   */
  readonly reset?: number;
  /**
   * The probability, from 0 to 1, that a connection attempt is refused.
   *
   * @default {0}
   */
  readonly refuse?: number;
}

/** Writes wait when more bytes than this are unread, as with a socket buffer. */
const UNREAD_BYTES_MAX = 65_536;

/** The maximum size of a read with the `split` fault, so that a frame arrives in many pieces. */
const PIECE_BYTES_MAX = 1_024;

/** Bytes from one writer to one reader, in order, with the faults of their network. */
export class Pipe {
  /** Breaks the other direction too. */
  onReset: () => void = () => this.break();
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #faults: Faults;
  readonly #over: () => void;
  #chunks: Uint8Array[] = [];
  #unreadBytes = 0;
  readonly #inFlight: Set<ClockTimer> = new Set();
  #arrivesAt = 0;
  #state: "open" | "ending" | "stopped" | "broken" = "open";
  // One delivery per pending timer, oldest first.
  #arrivals: (() => void)[] = [];
  #isPaused = false;
  #hasEnded = false;
  #reader: PromiseWithResolvers<Uint8Array | undefined> | undefined;
  #writers: PromiseWithResolvers<void>[] = [];

  /** Creates an open pipe; `over` is called when no more data can arrive. */
  constructor(clock: Clock, random: Random, faults: Faults, over: () => void) {
    this.#clock = clock;
    this.#random = random;
    this.#faults = faults;
    this.#over = over;
  }

  /** Sends bytes; resolves when the reader is not too far behind. */
  async write(bytes: Uint8Array): Promise<void> {
    this.#checkWritable();
    this.#unreadBytes += bytes.length;
    // Copy the bytes, because the caller may reuse them once the write resolves.
    const isCut = this.#random.next() < (this.#faults.reset ?? 0);
    const sent = bytes.slice(0, isCut ? Math.floor(this.#random.next() * bytes.length) : bytes.length);
    this.#send(() => {
      if (sent.length > 0) this.#chunks.push(sent);
      if (isCut) this.onReset();
      this.#completeRead();
    });
    // If this write broke the pipe, nothing would ever end the wait.
    if (this.#unreadBytes <= UNREAD_BYTES_MAX || this.#state !== "open") return;
    const room = Promise.withResolvers<void>();
    this.#writers.push(room);
    await room.promise;
  }

  /** The next bytes; `undefined` at the end. */
  read(): Promise<Uint8Array | undefined> {
    if (this.#reader !== undefined) return Promise.reject(new Error("Cannot read: another read is pending"));
    this.#reader = Promise.withResolvers<Uint8Array | undefined>();
    const { promise } = this.#reader;
    this.#completeRead();
    return promise;
  }

  /** The writer has closed: what it has sent still arrives. */
  end(): void {
    if (this.#state !== "open" || this.#hasEnded) return;
    this.#hasEnded = true;
    this.#rejectWriters("Cannot write: the connection is closed");
    this.#send(() => {
      if (this.#state === "open") this.#state = "ending";
      this.#completeRead();
    });
  }

  /** The reader has closed: it reads nothing more, and the writer learns of it. */
  stop(): void {
    this.#chunks = [];
    this.#finish("stopped", "Cannot write: the other side has closed the connection");
  }

  /** The connection is lost. What has arrived can still be read. */
  break(): void {
    if (!this.#isOver()) this.#finish("broken", "Cannot write: the connection was reset");
  }

  /** Holds back delivery. */
  pause(): void {
    this.#isPaused = true;
  }

  /** Resumes delivery. */
  resume(): void {
    this.#isPaused = false;
    this.#completeRead();
  }

  /** Calls `arrive` after the configured delay, and never before an earlier delivery. */
  #send(arrive: () => void): void {
    const [least, most] = this.#faults.delayMs ?? [0, 0];
    const now = this.#clock.now();
    this.#arrivesAt = Math.max(this.#arrivesAt, now + least + this.#random.next() * (most - least));
    if (this.#arrivesAt <= now && this.#inFlight.size === 0) return arrive();
    // Timers due in the same ms may fire in any order, so each one performs the oldest delivery.
    this.#arrivals.push(arrive);
    const timer = this.#clock.schedule(this.#arrivesAt - now, () => {
      this.#inFlight.delete(timer);
      this.#arrivals.shift()!();
    });
    this.#inFlight.add(timer);
  }

  /** Ends the pipe on both sides, and discards data in flight. */
  #finish(state: "stopped" | "broken", why: string): void {
    this.#state = state;
    for (const timer of this.#inFlight) timer.cancel();
    this.#inFlight.clear();
    this.#arrivals = [];
    this.#rejectWriters(why);
    this.#completeRead();
    this.#over();
  }

  #isOver(): boolean {
    return this.#state === "stopped" || this.#state === "broken";
  }

  /** Completes a pending read with the available data, or with the end of the stream. */
  #completeRead(): void {
    const reader = this.#reader;
    if (reader === undefined || (this.#isPaused && !this.#isOver())) return;
    const bytes = this.#next();
    if (bytes === undefined && this.#state === "open") return;
    this.#reader = undefined;
    if (bytes !== undefined) this.#take(bytes, reader);
    else if (this.#state === "broken") reader.reject(new Error("Cannot read: the connection was reset"));
    else {
      reader.resolve(undefined);
      this.#over();
    }
  }

  /** The data for one read: one write or, with the `split` fault, a random prefix of one or two writes. */
  #next(): Uint8Array | undefined {
    const first = this.#chunks.shift();
    if (first === undefined || !this.#faults.split) return first;
    const isJoined = this.#chunks.length > 0 && this.#random.next() < 0.5;
    const bytes = isJoined ? joined(first, this.#chunks.shift()!) : first;
    const length = 1 + Math.floor(this.#random.next() * Math.min(bytes.length, PIECE_BYTES_MAX));
    if (length < bytes.length) this.#chunks.unshift(bytes.subarray(length));
    return bytes.subarray(0, length);
  }

  #take(bytes: Uint8Array, reader: PromiseWithResolvers<Uint8Array | undefined>): void {
    this.#unreadBytes -= bytes.length;
    if (this.#unreadBytes <= UNREAD_BYTES_MAX) {
      for (const writer of this.#writers) writer.resolve();
      this.#writers = [];
    }
    reader.resolve(bytes);
  }

  #checkWritable(): void {
    if (this.#state === "broken") throw new Error("Cannot write: the connection was reset");
    if (this.#state !== "open" || this.#hasEnded) throw new Error("Cannot write: the connection is closed");
  }

  #rejectWriters(why: string): void {
    for (const writer of this.#writers) writer.reject(new Error(why));
    this.#writers = [];
  }
}
