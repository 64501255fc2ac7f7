/**
 * TLS, and mutual TLS, over any transport. It stands on `node:tls` because `Deno.listenTls` cannot ask for a client
 * certificate.
 * @module
 */

import { createPrivateKey, X509Certificate } from "node:crypto";
import { Duplex } from "node:stream";
import {
  type CommonConnectionOptions,
  connect,
  type ConnectionOptions,
  createServer,
  type SecureContextOptions,
  type TlsOptions as NodeTlsOptions,
  type TLSSocket,
} from "node:tls";
import { type Clock, type ClockTimer, systemClock } from "../../src/spi.ts";
import { CONNECT_TIMEOUT_MS, HANDSHAKES_MAX } from "../limits.ts";
import { cleanPem } from "../typed_text.ts";
import { tcpTransport } from "./tcp.ts";
import type {
  Address,
  Connection,
  Listener,
  Transport,
  TransportConnectOptions,
  TransportListenOptions,
} from "./transport.ts";

/**
 * The TLS certificates of a client or server. Certificates and keys are the contents of PEM files. Verification cannot
 * be turned off; for tests, create your own certificate authority.
 *
 * A server certificate authenticates only the server. To authenticate clients, the server needs `ca`. Without `ca`, a
 * server listens only on loopback addresses, unless it has a shared secret (the `key` option of `bind`) or
 * `insecure: true`.
 *
 * @example
 * ```ts
 * import type { TlsOptions } from "@cinema/cinema/remote";
 *
 * // Both sides show a certificate that the same authority has signed.
 * const mutual = (read: (file: string) => string): TlsOptions => ({
 *   cert: read("node.pem"),
 *   key: read("node.key"),
 *   ca: read("authority.pem"),
 * });
 * mutual((file) => `the text of ${file}`);
 * ```
 */
export interface TlsOptions {
  /** This side's certificate, followed by any intermediate certificates. Required for a server. */
  readonly cert?: string;
  /** The private key of `cert`. */
  readonly key?: string;
  /**
   * The authorities trusted to sign the peer's certificate. On a client, they replace the platform's default
   * authorities.
   */
  readonly ca?: string | readonly string[];
  /**
   * Whether a server requires a client certificate signed by `ca`. If true, `ca` must be set.
   *
   * @default {true} when there is `ca`
   */
  readonly requestCert?: boolean;
  /**
   * The name that the server's certificate must match.
   *
   * @default {the hostname that is connected to}
   */
  readonly serverName?: string;
}

/** The dependencies of {@linkcode tlsTransport}. */
export interface TlsTransportOptions {
  /**
   * Times the handshakes of a server.
   *
   * @default {systemClock}
   */
  readonly clock?: Clock;
  /**
   * The underlying transport.
   *
   * @default {TCP}
   */
  readonly transport?: Transport;
}

/**
 * Creates a TLS transport. When `connect` resolves, the server is authenticated. With TLS 1.3 the server may still
 * reject the client's certificate; the client's first read then ends or rejects.
 *
 * @throws {TypeError} When a value is not PEM, `key` does not match `cert`, only one of the two is set, or
 * `requestCert` is set without `ca`.
 */
export function tlsTransport(options: TlsOptions, under?: TlsTransportOptions): Transport {
  const { cert, key, ca, requestCert = ca !== undefined, serverName } = checkOptions(options);
  const { clock = systemClock, transport = tcpTransport(clock) } = under ?? {};
  const common: CommonConnectionOptions & SecureContextOptions = {
    // Set explicitly, so that no environment variable can turn verification off.
    rejectUnauthorized: true,
    minVersion: "TLSv1.2",
    ...(cert !== undefined && key !== undefined && { cert, key }),
    ...(ca !== undefined && { ca: [ca].flat() }),
  };
  return {
    async connect(address: Address, options: TransportConnectOptions = {}): Promise<Connection> {
      const connection = await transport.connect(address, options);
      const carrier = new Carrier(connection);
      const host = serverName ?? address.hostname.replace(/^\[(.*)\]$/, "$1");
      const socket = await secure(
        carrier,
        { ...common, host, ...(!isIp(host) && { servername: host }) },
        options.signal,
      );
      return new TlsConnection(socket, carrier, connection.remote);
    },
    async listen(address: Address, options: TransportListenOptions = {}): Promise<Listener> {
      if (cert === undefined) throw new TypeError("Cannot listen with TLS: a server needs the options cert and key");
      return new TlsListener(await transport.listen(address, options), { ...common, requestCert }, {
        clock,
        ...options,
      });
    },
  };
}

async function secure(
  carrier: Carrier,
  options: ConnectionOptions,
  signal: AbortSignal | undefined,
): Promise<TLSSocket> {
  const abort = (): void => void carrier.destroy(signal?.reason);
  signal?.addEventListener("abort", abort);
  try {
    return await shakeHands(carrier, (done, failed) => {
      const socket = connect({ ...options, socket: carrier }, () => done(socket));
      socket.on("error", failed);
    });
  } finally {
    signal?.removeEventListener("abort", abort);
  }
}

/** Whether `host` is an IP address, which must not be sent as the server name (SNI). */
function isIp(host: string): boolean {
  return host.includes(":") || /^[\d.]+$/.test(host);
}

/** Validates the options, and normalizes their PEM texts. */
function checkOptions(options: TlsOptions): TlsOptions {
  const { cert, key, ca, requestCert = false, serverName } = options;
  if ((cert === undefined) !== (key === undefined)) {
    throw new TypeError(`Cannot use TLS: ${cert === undefined ? "cert" : "key"} is missing`);
  }
  if (requestCert && ca === undefined) {
    throw new TypeError("Cannot use TLS: requestCert needs ca, the authority that signs the clients' certificates");
  }
  const authorities = ca === undefined ? [] : [ca].flat();
  if (ca !== undefined && authorities.length === 0) throw new TypeError("Cannot use TLS: ca is an empty array");
  const clean = {
    ...options,
    ...(ca !== undefined && { ca: authorities.map((text) => pemOf("ca", text)) }),
    ...(serverName !== undefined && { serverName: serverName.trim() }),
  };
  if (cert === undefined || key === undefined) return clean;
  const pair = { cert: pemOf("cert", cert), key: pemOf("key", key) };
  checkPair(pair);
  return { ...clean, ...pair };
}

/** Validates and normalizes PEM text. An invalid `ca` would be silently replaced by the platform's authorities. */
function pemOf(name: "cert" | "key" | "ca", text: unknown): string {
  if (typeof text !== "string") {
    throw new TypeError(`Cannot use TLS: ${name} must be a string, but its type is ${typeof text}`);
  }
  const label = name === "key" ? "PRIVATE KEY-----" : "-----BEGIN CERTIFICATE-----";
  if (text.includes(label)) return cleanPem(text);
  const remedy = text.includes("\0") ? "if the file is UTF-16, save it as UTF-8" : "pass the contents of the file";
  throw new TypeError(`Cannot use TLS: ${name} is not in PEM format; ${remedy}`);
}

/** Checks that `key` matches `cert`. Otherwise a server would start, and then silently fail every handshake. */
function checkPair({ cert, key }: { readonly cert: string; readonly key: string }): void {
  let isPair: boolean;
  try {
    isPair = new X509Certificate(cert).checkPrivateKey(createPrivateKey(key));
  } catch (cause) {
    throw new TypeError("Cannot use TLS: cert or key is malformed, or the key is encrypted", { cause });
  }
  if (!isPair) throw new TypeError("Cannot use TLS: key does not match the first certificate in cert");
}

/** Decrypted bytes that may wait for a reader; beyond it no more encrypted ones are read. */
const READ_AHEAD_BYTES = 64 * 1024;

/** Ms that a handshake whose connection has closed waits for TLS to report the cause. */
const CAUSE_WAIT_MS = 10;

/** Bytes encrypted at a time, so that a large write is not duplicated in memory. */
const WRITE_BYTES = 64 * 1024;

/** A TLS socket of Node over a {@linkcode Carrier}, after the handshake. */
class TlsConnection implements Connection {
  readonly remote: Address;
  readonly #socket: TLSSocket;
  readonly #carrier: Carrier;
  #isClosed = false;
  #error: unknown;
  #endWait: (() => void) | undefined;
  #failWrite: ((error: unknown) => void) | undefined;

  /** Takes the socket and its carrier over. */
  constructor(socket: TLSSocket, carrier: Carrier, remote: Address) {
    this.#socket = socket;
    this.#carrier = carrier;
    this.remote = remote;
    carrier.isWanted = () => socket.readableLength < READ_AHEAD_BYTES;
    const ended = (): void => this.#endWait?.();
    const failed = (error: Error): void => this.#fail(error);
    socket.on("readable", ended).on("end", ended).on("close", ended).on("error", failed);
    carrier.on("error", failed);
  }

  async read(): Promise<Uint8Array | undefined> {
    while (!this.#isClosed) {
      const bytes: Uint8Array | null = this.#socket.read();
      if (bytes !== null) {
        this.#carrier.readOn();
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

/** What a listener needs beside its certificates. */
interface TlsListenerOptions extends TransportListenOptions {
  /** Times the handshakes. */
  readonly clock: Clock;
}

/**
 * Runs TLS handshakes concurrently, so that a slow one delays no other. Each may take as long as a client's default
 * connect timeout. At the limit, the oldest handshake is aborted: a legitimate client finishes within milliseconds, so
 * a flood of silent connections mostly evicts itself.
 */
class TlsListener implements Listener {
  readonly address: Address;
  readonly #listener: Listener;
  readonly #options: NodeTlsOptions;
  readonly #watch: TlsListenerOptions;
  readonly #handshaking: Set<Carrier> = new Set();
  readonly #ready: Connection[] = [];
  #isClosed = false;
  #readyChanged: PromiseWithResolvers<void> = Promise.withResolvers();

  /** Starts accepting connections from `listener`. */
  constructor(listener: Listener, options: NodeTlsOptions, watch: TlsListenerOptions) {
    this.address = listener.address;
    this.#listener = listener;
    this.#options = options;
    this.#watch = watch;
    this.#run();
  }

  async accept(): Promise<Connection | undefined> {
    while (!this.#isClosed) {
      const connection = this.#ready.shift();
      if (connection !== undefined) return connection;
      await this.#readyChanged.promise;
    }
    return undefined;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#listener.close();
    for (const carrier of this.#handshaking) carrier.destroy(handshakeError("the server was closed"));
    for (const connection of this.#ready) connection.close();
    this.#readyChanged.resolve();
  }

  async #run(): Promise<void> {
    for (let next = await this.#listener.accept(); next !== undefined; next = await this.#listener.accept()) {
      // If the backlog is full, close immediately so that the client fails fast.
      if (this.#ready.length < HANDSHAKES_MAX) this.#secure(next);
      else next.close();
    }
  }

  async #secure(connection: Connection): Promise<void> {
    const carrier = new Carrier(connection);
    const timer = this.#watch.clock.schedule(CONNECT_TIMEOUT_MS, () => carrier.destroy(handshakeError("it timed out")));
    this.#handshaking.add(carrier);
    if (this.#handshaking.size > HANDSHAKES_MAX) {
      const [oldest] = this.#handshaking;
      this.#handshaking.delete(oldest!);
      oldest!.destroy(handshakeError(`more than ${HANDSHAKES_MAX} were in progress`));
    }
    try {
      const socket = await shakeHands(carrier, (done, failed) => {
        // For a certificate that it does not trust, the error of the server says only "socket hang up".
        const refused = (error: Error, { authorizationError: why }: TLSSocket): void =>
          failed(why ? handshakeError(`the client's certificate was rejected (${why})`) : error);
        // A non-listening server is the documented way to run TLS over a custom stream. Each connection gets its own.
        createServer(this.#options).on("secureConnection", done).on("tlsClientError", refused).emit(
          "connection",
          carrier,
        );
      });
      if (this.#options.requestCert && !socket.authorized) throw socket.authorizationError;
      this.#ready.push(new TlsConnection(socket, carrier, connection.remote));
      this.#readyChanged.resolve();
      this.#readyChanged = Promise.withResolvers();
    } catch (error) {
      // The client gets no answer but the alert of TLS.
      carrier.destroy();
      if (!this.#isClosed) this.#watch.refused?.(connection.remote, error);
    } finally {
      timer.cancel();
      this.#handshaking.delete(carrier);
    }
  }
}

/**
 * Adapts a connection to the Node stream that TLS runs over. Deno's TLS buffers without limit however slow its reader
 * is, so back-pressure is applied here, through {@linkcode Carrier.isWanted}.
 */
class Carrier extends Duplex {
  /** Whether more data may be read. After it has returned false, call {@linkcode Carrier.readOn} to resume. */
  isWanted: () => boolean = () => true;
  readonly #connection: Connection;
  #isReading = false;

  /** Puts a stream on `connection`, which is closed with it. */
  constructor(connection: Connection) {
    super({
      read() {
        (this as Carrier).readOn();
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
async function shakeHands(
  carrier: Carrier,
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

function handshakeError(why: string): Error {
  return new Error(`Cannot finish the TLS handshake: ${why}`);
}
