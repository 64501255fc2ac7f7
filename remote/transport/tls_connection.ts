/**
 * Runs a TLS socket of `node:tls` over a connection of another transport.
 * @module
 */

import { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { type ClockTimer, systemClock } from "../../src/actor/spi.ts";
import { SocketConnection } from "./node_tcp.ts";
import type { Address, Connection } from "./transport.ts";

/** Decrypted bytes that may wait for a reader; beyond it no more encrypted ones are read. */
const READ_AHEAD_BYTES = 64 * 1024;

/** Milliseconds that a handshake whose connection has closed waits for TLS to report the cause. */
const CAUSE_WAIT_MS = 10;

/** Bytes encrypted at a time, so that a large write is not duplicated in memory. */
const WRITE_BYTES = 64 * 1024;

/** A TLS socket of Node over a carrier, after the handshake. */
export class TlsConnection implements Connection {
  readonly remote: Address;
  readonly #socket: TLSSocket;
  readonly #carrier: Duplex;
  #isClosed = false;
  #error: unknown;
  #endWait: (() => void) | undefined;
  #failWrite: ((error: unknown) => void) | undefined;

  /** Takes ownership of the socket and its carrier. */
  constructor(socket: TLSSocket, carrier: Duplex, remote: Address) {
    this.#socket = socket;
    this.#carrier = carrier;
    this.remote = remote;
    // Beyond the socket's own limit, which is lower on Windows, Deno keeps the bytes where they cannot be counted.
    const limit = Math.min(READ_AHEAD_BYTES, socket.readableHighWaterMark);
    if (carrier instanceof AdapterCarrier) carrier.isWanted = () => socket.readableLength < limit;
    const ended = (): void => this.#endWait?.();
    const failed = (error: Error): void => this.#fail(error);
    socket.on("readable", ended).on("end", ended).on("close", ended).on("error", failed);
    carrier.on("error", failed);
  }

  async read(): Promise<Uint8Array | undefined> {
    while (!this.#isClosed) {
      const bytes: Uint8Array | null = this.#socket.read();
      if (bytes !== null) {
        if (this.#carrier instanceof AdapterCarrier) this.#carrier.readOn();
        // Convert the Buffer to a plain Uint8Array, because Buffer's slice() does not copy.
        return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
      }
      if (this.#error !== undefined) throw this.#error;
      if (this.#socket.readableEnded || this.#socket.destroyed) break;
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#endWait = resolve;
      await promise;
    }
    return undefined;
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let start = 0; start < bytes.length; start += WRITE_BYTES) {
      await this.#writeTo(this.#socket, bytes.subarray(start, start + WRITE_BYTES));
      // Bun's TLS does not wait for the stream below it. An empty write there ends after all that came before it.
      if (this.#carrier.writableLength > 0) await this.#writeTo(this.#carrier, new Uint8Array(0));
    }
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#fail(new Error("The connection was closed"));
    this.#socket.destroy();
    this.#carrier.destroy();
  }

  #writeTo(stream: Duplex, part: Uint8Array): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    if (this.#error !== undefined) reject(this.#error);
    else {
      this.#failWrite = reject;
      stream.write(part, (error) => error ? reject(error) : resolve());
    }
    return promise;
  }

  #fail(error: unknown): void {
    // Keep the first error; later ones are side effects of the teardown.
    this.#error ??= error;
    this.#failWrite?.(this.#error);
    this.#endWait?.();
  }
}

/** The stream that TLS runs over. Given a real socket, Node.js and Bun move the encrypted bytes in native code. */
export function carrierOf(connection: Connection): Duplex {
  return connection instanceof SocketConnection ? connection.socket : new AdapterCarrier(connection);
}

/**
 * Adapts a connection to the Node stream that TLS runs over. Deno's TLS buffers without limit however slow its reader
 * is, so backpressure is applied here, through {@linkcode AdapterCarrier.isWanted}.
 */
class AdapterCarrier extends Duplex {
  /** Whether more data may be read. After it has returned false, call `readOn` to resume. */
  isWanted: () => boolean = () => true;
  readonly #connection: Connection;
  #isReading = false;

  /** Wraps `connection` in a stream. Closing the stream closes the connection. */
  constructor(connection: Connection) {
    super({
      read() {
        (this as AdapterCarrier).readOn();
      },
      write: (bytes: Uint8Array, _encoding, written) => {
        if (bytes.length === 0) written();
        else connection.write(bytes).then(() => written(), written);
      },
      destroy: (error, destroyed) => {
        connection.close();
        destroyed(error);
      },
    });
    this.#connection = connection;
  }

  /** Starts the next read, if none is pending and more data is wanted. */
  readOn(): void {
    if (this.#isReading || this.destroyed || this.readableEnded || !this.isWanted()) return;
    this.#isReading = true;
    this.#connection.read().then(
      (bytes) => {
        this.#isReading = false;
        // The bytes are valid until the next read, and the stream may keep them longer.
        this.push(bytes === undefined ? null : bytes.slice());
      },
      (error) => this.destroy(error),
    );
  }
}

/**
 * Runs the handshake that `start` begins over `carrier`, and resolves with the socket. If the handshake fails or the
 * carrier ends first, closes the carrier and rejects.
 */
export async function shakeHands(
  carrier: Duplex,
  start: (done: (socket: TLSSocket) => void, failed: (error: Error) => void) => void,
): Promise<TLSSocket> {
  const { promise, resolve, reject } = Promise.withResolvers<TLSSocket>();
  carrier.on("error", reject);
  // A TLS socket that fails closes its carrier first, and reports why in a later task.
  let grace: ClockTimer | undefined;
  const closed = (): void => {
    grace = systemClock.schedule(CAUSE_WAIT_MS, () => reject(handshakeError("the connection was closed")));
  };
  carrier.on("close", closed);
  try {
    // A socket that was reset before TLS got it may have emitted its last event already.
    if (carrier.destroyed) throw carrier.errored ?? handshakeError("the connection was closed");
    start(resolve, reject);
    return await promise;
  } catch (error) {
    carrier.destroy();
    throw error;
  } finally {
    carrier.off("close", closed);
    grace?.cancel();
  }
}

export function handshakeError(why: string): Error {
  return new Error(`Cannot finish the TLS handshake: ${why}`);
}
