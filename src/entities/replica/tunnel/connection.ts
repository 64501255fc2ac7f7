/**
 * One end of a connection through the database. Nothing is sent twice: a lost packet breaks the connection, and the
 * node opens another.
 * @module
 */

import { Buffer } from "node:buffer";
import type { Address, Connection } from "../../../../remote/mod.ts";
import { CinemaError } from "../../../actor/spi.ts";
import { WINDOW_BYTES } from "../limits.ts";
import type { ConnectionId, Packet } from "./packets.ts";

/** Turns writes into packets, and packets into reads. */
export class TunnelConnection implements Connection {
  readonly id: ConnectionId;
  readonly remote: Address;
  readonly #onPacketDue: () => void;
  readonly #unsent: Uint8Array[] = [];
  readonly #unread: Uint8Array[] = [];
  readonly #packets = { sent: 0, received: 0 };
  readonly #bytes = { written: 0, readByPeer: 0, read: 0, reportedRead: 0 };
  /** Set when either end has closed the connection, and with an error when it is broken. */
  #end: { readonly error?: Error } | undefined;
  #changed: PromiseWithResolvers<void> = Promise.withResolvers();

  /** `onPacketDue` asks for a call of {@linkcode TunnelConnection.takePacket}. The first packet is due unasked. */
  constructor({ peer, connection }: ConnectionId, onPacketDue: () => void) {
    this.id = { peer, connection } satisfies Required<ConnectionId>;
    this.remote = { hostname: peer, port: 0 };
    this.#onPacketDue = onPacketDue;
  }

  /** Resolves when the other end has accepted the connection, and rejects if it ends before. */
  async accepted(): Promise<void> {
    while (this.#packets.received === 0) {
      this.#checkOpen();
      await this.#changed.promise;
    }
  }

  async read(): Promise<Uint8Array | undefined> {
    while (this.#unread.length === 0) {
      if (this.#end?.error !== undefined) throw this.#end.error;
      if (this.#end !== undefined) return undefined;
      await this.#changed.promise;
    }
    // Return everything that has arrived, as a socket does: decrypting a chunk can take a turn of the event loop.
    const chunk = new Uint8Array(Buffer.concat(this.#unread.splice(0)));
    this.#bytes.read += chunk.length;
    const isReportDue = this.#bytes.read - this.#bytes.reportedRead >= WINDOW_BYTES / 2;
    if (isReportDue && this.#end === undefined) this.#onPacketDue();
    return chunk;
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      this.#checkOpen();
      const room = WINDOW_BYTES - (this.#bytes.written - this.#bytes.readByPeer);
      if (room === 0) {
        await this.#changed.promise;
        continue;
      }
      const chunk = new Uint8Array(bytes.subarray(at, at + room));
      this.#unsent.push(chunk);
      this.#bytes.written += chunk.length;
      at += chunk.length;
      this.#onPacketDue();
    }
  }

  close(): void {
    this.#unread.length = 0;
    if (this.#end === undefined) this.#onPacketDue();
    this.#end = {};
    this.#notify();
  }

  /** Breaks the connection at both ends. What has arrived can still be read. */
  reset(why: string, options?: ErrorOptions): void {
    if (this.#end !== undefined) return;
    this.#end = { error: this.#error(why, options) };
    this.#onPacketDue();
    this.#notify();
  }

  /** The next packet to send. Any kind but `"data"` is the last. */
  takePacket(): Packet {
    const lastKind = this.#end?.error === undefined ? "end" : "reset";
    this.#bytes.reportedRead = this.#bytes.read;
    return {
      ...this.id,
      kind: this.#end === undefined ? "data" : lastKind,
      sequence: this.#packets.sent++,
      read: this.#bytes.read,
      bytes: Buffer.concat(this.#unsent.splice(0)),
    };
  }

  /** Takes a packet of the other end. */
  receive({ kind, sequence, read, bytes }: Packet): void {
    if (this.#end !== undefined) return;
    if (kind === "reset") return this.reset("the other end has reset it");
    if (kind === "damaged") return this.reset("a packet is damaged");
    if (sequence !== this.#packets.received) return this.reset("a packet was lost");
    this.#packets.received++;
    this.#bytes.readByPeer = read;
    if (bytes.length > 0) this.#unread.push(bytes);
    if (kind === "end") this.#end = {};
    this.#notify();
  }

  #checkOpen(): void {
    if (this.#end !== undefined) throw this.#end.error ?? this.#error("it is closed");
  }

  #error(why: string, options?: ErrorOptions): Error {
    return new CinemaError(`Cannot use the connection to ${this.id.peer} through the database: ${why}`, options);
  }

  #notify(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}
