/**
 * One direction of a TCP-like connection between simulated processes. Bytes arrive in order or not at all, data held
 * back by a partition arrives when it heals, and a slow reader blocks the writer.
 * @module
 */

import type { SimulatedNetwork } from "./network.ts";
import type { Process, SimulatedTime } from "./process.ts";

/** Unread bytes at which writes start to wait, like a socket buffer. */
const UNREAD_BYTES_MAX = 65_536;

/** Data in transit: bytes, the end of the stream (FIN), or a reset (RST). */
type Segment = Uint8Array | "end" | "reset";

interface WireHost {
  readonly timeline: SimulatedTime;
  readonly network: SimulatedNetwork;
  /** How often connections had been forgotten when this one was made. */
  readonly epoch: number;
}

/** One direction of a connection. */
export class Wire {
  readonly from: Process;
  readonly to: Process;
  readonly #host: WireHost;
  readonly #over: (wire: Wire) => void;
  // The segments that wait for bandwidth. The first one has a turn on the link.
  readonly #unsent: Segment[] = [];
  readonly #inFlight: { readonly at: number; readonly segment: Segment }[] = [];
  readonly #arrived: Segment[] = [];
  readonly #writers: PromiseWithResolvers<void>[] = [];
  #reader: PromiseWithResolvers<Uint8Array | undefined> | undefined;
  #unreadBytes = 0;
  #hasEnded = false;
  #isReset = false;
  #isStopped = false;

  constructor(from: Process, to: Process, parts: WireHost, over: (wire: Wire) => void) {
    this.from = from;
    this.to = to;
    this.#host = parts;
    this.#over = over;
  }

  /** Sends bytes; resolves when the reader is not too far behind. */
  async write(bytes: Uint8Array): Promise<void> {
    if (this.#hasEnded || this.#isReset) throw new Error("Cannot write: the connection is closed");
    // The microtasks of a process outlast its crash, but must not reach the network.
    if (this.from.isOver) return;
    // Copy the bytes, because the caller may reuse them once the write resolves.
    this.send(bytes.slice());
    if (this.#unreadBytes <= UNREAD_BYTES_MAX) return;
    const room = Promise.withResolvers<void>();
    this.#writers.push(room);
    await room.promise;
  }

  /** Sends a segment. */
  send(segment: Segment): void {
    if (this.#hasEnded) return;
    if (typeof segment === "string") this.#hasEnded = true;
    else this.#unreadBytes += segment.length;
    this.from.output(() => {
      this.#unsent.push(segment);
      if (this.#unsent.length === 1) this.#transmit();
    });
    if (segment === "end") this.#rejectWriters();
  }

  /** Ends the stream, because the writer has closed. */
  end(): void {
    this.send("end");
  }

  /** Resets the connection, because the writing process has died. This overrides an earlier end of the stream. */
  reset(): void {
    this.#hasEnded = false;
    this.send("reset");
  }

  /** Delivers the segments that are due, unless the network holds them back. */
  deliver(): void {
    const { timeline, network, epoch } = this.#host;
    const from = this.from.host;
    const to = this.to.host;
    if (from !== to && (!network.isOpen(from, to) || network.isForgotten(from, to, epoch))) return;
    while (this.#inFlight.length > 0 && this.#inFlight[0]!.at <= timeline.now) {
      this.#arrived.push(this.#inFlight.shift()!.segment);
    }
    this.to.do(() => this.#serveReader());
  }

  /** The next bytes; undefined at the end. */
  read(): Promise<Uint8Array | undefined> {
    this.#reader = Promise.withResolvers<Uint8Array | undefined>();
    const { promise } = this.#reader;
    this.#serveReader();
    return promise;
  }

  /** Stops reading. After a network delay, pending and later writes fail. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#over(this);
    this.#serveReader();
    const { timeline, network } = this.#host;
    const resetWriter = () => {
      this.#isReset = true;
      this.#rejectWriters();
    };
    this.to.output(() => timeline.after(network.delay(this.to.host, this.from.host), () => this.from.do(resetWriter)));
  }

  /** Puts the unsent segments in flight, as fast as the bandwidth allows. */
  #transmit(): void {
    while (this.#unsent.length > 0) {
      const segment = this.#unsent[0]!;
      // Bytes that nobody will read must not slow the other connections.
      if (typeof segment !== "string" && !this.#isReset && this.#takeTurn(segment)) return;
      this.#launch(this.#unsent.shift()!);
    }
  }

  /** Transmits the start of the first unsent segment in its turn. Returns false if the link has no limit. */
  #takeTurn(segment: Uint8Array): boolean {
    const { timeline, network } = this.#host;
    const turn = network.bandwidth.reserve(this.from.host, this.to.host, segment.length);
    if (turn === undefined) return false;
    timeline.after(turn.ms, () => {
      this.#launch(segment.subarray(0, turn.bytes));
      if (turn.bytes < segment.length) this.#unsent[0] = segment.subarray(turn.bytes);
      else this.#unsent.shift();
      this.#transmit();
    });
    return true;
  }

  #launch(segment: Segment): void {
    const { timeline, network } = this.#host;
    const last = this.#inFlight.at(-1)?.at ?? 0;
    const at = Math.max(last, timeline.now + network.delay(this.from.host, this.to.host));
    this.#inFlight.push({ at, segment });
    timeline.after(at - timeline.now, () => this.deliver());
  }

  #serveReader(): void {
    const reader = this.#reader;
    if (reader === undefined) return;
    const next = this.#isStopped ? "end" : this.#arrived[0];
    if (next === undefined) return;
    this.#reader = undefined;
    if (next === "end") return reader.resolve(undefined);
    if (next === "reset") return reader.reject(new Error("Cannot read: the connection was reset"));
    this.#arrived.shift();
    this.#unreadBytes -= next.length;
    if (this.#unreadBytes <= UNREAD_BYTES_MAX) {
      for (const writer of this.#writers.splice(0)) this.from.do(() => writer.resolve());
    }
    reader.resolve(next);
  }

  #rejectWriters(): void {
    for (const writer of this.#writers.splice(0)) writer.reject(new Error("Cannot write: the connection is closed"));
  }
}
