/**
 * Performs the handshake over a connection.
 * @module
 */

import type { Random } from "../../src/actor/spi.ts";
import { HandshakeError } from "../errors.ts";
import type { KeyRing } from "../transport/keys.ts";
import { HANDSHAKE_FRAME_BYTES_MAX } from "../limits.ts";
import { EncryptedConnection } from "../transport/encrypted.ts";
import type { Address, Connection } from "../transport/transport.ts";
import { decodeEnvelope } from "../wire/envelope.ts";
import { FrameDecoder } from "../wire/frame.ts";
import { FrameWriter } from "../wire/frame_writer.ts";
import {
  ClientHandshake,
  type ClientIdentity,
  type Effect,
  ServerHandshake,
  type ServerIdentity,
} from "../wire/handshake.ts";
import {
  encodeHandshake,
  type HandshakeMessage,
  type HandshakeRefusal,
  type Hello,
  type Welcome,
} from "../wire/handshake_codec.ts";
import { WireError } from "../wire/wire_error.ts";

const NONCE_BYTES = 32;

/** A server's identity and limits, from the handshake. */
export interface ServerPeer {
  /** Its node. */
  readonly node: string;
  /** Identifies one start of the node. Absent for Cinema-rs peers. */
  readonly uid?: string;
  /** The largest frame that it accepts, in bytes. */
  readonly frameBytesMax: number;
  /** Messages that may be sent to each actor before its first grant. */
  readonly windowMessages: number;
  /** The same in bytes of payload. */
  readonly windowBytes: number;
  /** Whether it acknowledges an ask by its deadline at the latest. */
  readonly acknowledgesInTime?: boolean;
  /** How many streams may be open in each direction. */
  readonly streamsMax?: number;
  /** Whether the peer takes raw payloads and typed arrays. */
  readonly takesRaw?: boolean;
  /** Whether it is a node of a cluster. */
  readonly isNode?: boolean;
}

/** A client's identity and limits, from the handshake. */
export type ClientPeer = ClientIdentity;

/** The reason for refusing a client, or `undefined` to admit it. */
export type Admission = Omit<HandshakeRefusal, "step"> | undefined;

/** Options common to both sides. */
interface HandshakeOptions {
  /** The secrets, if there are any. */
  readonly keys: KeyRing | undefined;
  /** Makes the nonce. */
  readonly random: Random;
  /** Aborts the handshake, which rejects with the signal's reason. The caller implements the timeout. */
  readonly signal: AbortSignal;
  /** The number of blocks that one traffic key may encrypt. Only tests lower it. */
  readonly keyBlocksMax?: number;
  /** Called for each message of the peer. A handshake has only a few. */
  readonly progressed?: (() => void) | undefined;
}

/** Options of {@linkcode shakeHandsWithServer}. */
export interface ClientHandshakeOptions extends HandshakeOptions {
  readonly identity: ClientIdentity;
  /** The server's address. */
  readonly address: Address;
}

/** Options of {@linkcode shakeHandsWithClient}. */
export interface ServerHandshakeOptions extends HandshakeOptions {
  readonly identity: ServerIdentity;
  /** Admits or refuses an authenticated client, before the welcome is sent. */
  readonly admit: (peer: ClientPeer) => Admission;
}

/** A connection whose handshake is done. */
export interface Connected<P> {
  /** The connection, encrypted if there is a key. */
  readonly connection: Connection;
  /** May hold bytes that arrived right after the handshake. */
  readonly decoder: FrameDecoder;
  /** The other side. */
  readonly peer: P;
}

/**
 * Performs the client's side of the handshake, and closes the connection if that fails.
 *
 * @throws {HandshakeError} When the two do not agree.
 */
export function shakeHandsWithServer(
  connection: Connection,
  options: ClientHandshakeOptions,
): Promise<Connected<Welcome>> {
  const { identity, keys, random } = options;
  const handshake = new ClientHandshake(identity, { keyIds: keys?.ids ?? [], nonce: random.bytes(NONCE_BYTES) });
  const shaking = new Handshake(connection, options, { machine: handshake, isClient: true });
  return shaking.run(handshake.start(), identity.frameBytesMax) as Promise<Connected<Welcome>>;
}

/**
 * Performs the server's side of the handshake, and closes the connection if that fails.
 *
 * @throws {HandshakeError} When the two do not agree, or `admit` refuses.
 */
export function shakeHandsWithClient(
  connection: Connection,
  options: ServerHandshakeOptions,
): Promise<Connected<Hello>> {
  const { identity, keys, random, admit } = options;
  const handshake = new ServerHandshake(identity, { keyIds: keys?.ids ?? [], nonce: random.bytes(NONCE_BYTES) });
  const decide = (hello: Hello) => handshake.decided(admit(hello));
  const shaking = new Handshake(connection, options, { machine: handshake, isClient: false, decide });
  return shaking.run([], identity.frameBytesMax) as Promise<Connected<Hello>>;
}

/** The parts of a handshake that differ between client and server. */
interface Side {
  readonly machine: Pick<ClientHandshake, "receive" | "signed" | "verified">;
  readonly isClient: boolean;
  readonly decide?: (hello: Hello) => readonly Effect[];
}

/** One handshake under way. */
class Handshake {
  #connection: Connection;
  #encrypted: EncryptedConnection | undefined;
  readonly #options: HandshakeOptions;
  readonly #side: Side;
  readonly #writer: FrameWriter = new FrameWriter();
  readonly #decoder: FrameDecoder = new FrameDecoder(HANDSHAKE_FRAME_BYTES_MAX);
  #peer: Hello | Welcome | undefined;

  constructor(connection: Connection, options: HandshakeOptions, side: Side) {
    this.#connection = connection;
    this.#options = options;
    this.#side = side;
  }

  async run(first: readonly Effect[], frameBytesMax: number): Promise<Connected<Hello | Welcome>> {
    const { signal } = this.#options;
    const inner = this.#connection;
    const end = () => inner.close();
    signal.addEventListener("abort", end, { once: true });
    try {
      signal.throwIfAborted();
      await this.#perform(first);
      while (this.#peer === undefined) await this.#perform(this.#side.machine.receive(await this.#receive()));
      signal.throwIfAborted();
      this.#decoder.limit = frameBytesMax;
      return { connection: this.#connection, decoder: this.#decoder, peer: this.#peer };
    } catch (error) {
      inner.close();
      signal.throwIfAborted();
      if (error instanceof WireError) {
        throw new HandshakeError(
          "malformed",
          "The peer does not speak Cinema's protocol: check the port, and that both sides use TLS or neither",
          { cause: error },
        );
      }
      throw error;
    } finally {
      signal.removeEventListener("abort", end);
    }
  }

  async #perform(effects: readonly Effect[]): Promise<void> {
    for (const effect of effects) await this.#performOne(effect);
  }

  async #performOne(effect: Effect): Promise<void> {
    const { keys } = this.#options;
    const { machine, decide } = this.#side;
    switch (effect.kind) {
      case "send":
        return await this.#send(effect.message);
      case "sign":
        return await this.#perform(machine.signed(await keys!.sign(effect.key, effect.data)));
      case "verify":
        return await this.#perform(machine.verified(await keys!.verify(effect.key, effect.data, effect.proof)));
      case "seal":
        return await this.#seal(effect);
      case "decide":
        return await this.#perform(decide!(effect.hello));
      case "done":
        this.#peer = effect.peer;
        // The server sets `renewsKeys` only if the client did, so both sides agree.
        if (effect.peer.renewsKeys) this.#encrypted?.renewKeys();
        return;
      case "fail":
        throw new HandshakeError(effect.code, effect.message);
    }
  }

  async #send(message: HandshakeMessage): Promise<void> {
    this.#writer.append({ handshake: encodeHandshake(message) });
    await this.#connection.write(this.#writer.take()).catch(lost);
  }

  async #seal({ key, salt, transcript }: Effect & { kind: "seal" }): Promise<void> {
    const { fromClient, fromServer } = this.#options.keys!.keySeries(key, salt, transcript);
    const [sendKeys, receiveKeys] = this.#side.isClient ? [fromClient, fromServer] : [fromServer, fromClient];
    const [sendKey, receiveKey] = await Promise.all([sendKeys(0), receiveKeys(0)]);
    const { keyBlocksMax } = this.#options;
    this.#connection = this.#encrypted = new EncryptedConnection(this.#connection, {
      sendKey,
      receiveKey,
      next: { sendKeys, receiveKeys },
      rest: this.#decoder.rest(),
      ...(keyBlocksMax !== undefined && { keyBlocksMax }),
    });
  }

  /** The bytes of the next step. */
  async #receive(): Promise<Uint8Array> {
    while (!this.#decoder.next()) {
      const chunk = await this.#connection.read().catch(lost);
      if (chunk === undefined) return lost();
      this.#decoder.push(chunk);
    }
    const { handshake } = decodeEnvelope(this.#decoder);
    if (handshake === undefined) {
      throw new WireError("malformed", "Expected a handshake message, but got another frame");
    }
    this.#options.progressed?.();
    return handshake;
  }
}

/** Throws the error for a peer that disconnected. A decryption failure (`WireError`) is rethrown unchanged. */
function lost(cause?: unknown): never {
  if (cause instanceof WireError) throw cause;
  const options = cause === undefined ? {} : { cause };
  throw new HandshakeError("closed", "The peer closed the connection during the handshake", options);
}
