/**
 * A side channel for opaque payloads of the cluster layer. It has no acknowledgements and no flow control. A payload
 * that cannot be buffered is dropped, which is safe because gossip is repeated.
 * @module
 */

import { CinemaError, type Clock, currentInstrument } from "../../src/actor/spi.ts";
import type { Connected, ServerPeer } from "./handshake.ts";
import { CHANNEL_BYTES_MAX } from "../limits.ts";
import { Link, type LinkSession } from "./link.ts";
import type { Address } from "../transport/transport.ts";
import type { WireEnvelope } from "../wire/envelope.ts";

/** The message type of channel frames, as in Cinema-rs. These frames have no target actor. */
export const CHANNEL_TYPE = "cluster";

/** The other end of a channel. */
export interface ChannelPeer {
  /** The peer's node id, from the handshake. */
  readonly node: string;
  /** The peer's address. */
  readonly remote: Address;
  /** Sends a payload. Returns false if it was dropped. */
  say(payload: Uint8Array): boolean;
}

/** Receives a payload from a peer. The bytes may be retained. */
export type ChannelReceiver = (payload: Uint8Array, peer: ChannelPeer) => void;

/** Sends a channel payload over a link. Returns false if the link is closed or its buffer is full. */
export function sayOn(link: Link, payload: Uint8Array): boolean {
  if (link.isClosed || link.writer.length + payload.length > CHANNEL_BYTES_MAX) return false;
  link.writer.append({ messageType: CHANNEL_TYPE, payload });
  link.wantFlush();
  return true;
}

/** Whether a frame belongs to the channel. */
export function isChannel({ messageType, targetActor, isResponse }: WireEnvelope): boolean {
  return targetActor.length === 0 && messageType === CHANNEL_TYPE && !isResponse;
}

/** The client end of a channel. It has no heartbeat, because the cluster's failure detector notices silence. */
export class Channel implements LinkSession, ChannelPeer {
  readonly node: string;
  readonly remote: Address;
  readonly #link: Link;
  readonly #receive: ChannelReceiver;
  #isLeft = false;

  /** Opens a channel over a connection whose handshake is done. */
  constructor({ connection, decoder, peer }: Connected<ServerPeer>, clock: Clock, receive: ChannelReceiver) {
    this.node = peer.node;
    this.remote = connection.remote;
    this.#receive = receive;
    this.#link = new Link(connection, decoder, {
      clock,
      heartbeatMs: 0,
      silenceMs: Infinity,
      probe: currentInstrument()?.connection("client"),
    });
  }

  /** Whether the other side has announced that it is closing. */
  get isLeft(): boolean {
    return this.#isLeft;
  }

  /** Reads until the connection ends. Resolves with the error, or with `undefined` after a clean close. */
  run(): Promise<unknown> {
    return this.#link.run(this);
  }

  say(payload: Uint8Array): boolean {
    return sayOn(this.#link, payload);
  }

  /** Resolves when all buffered payloads have been written, or the connection has ended. */
  drained(): Promise<void> {
    return this.#link.drained();
  }

  /** Closes the connection at once. */
  close(): void {
    this.#link.close();
  }

  receive(envelope: WireEnvelope): void {
    if (isChannel(envelope)) return this.#receive(envelope.payload, this);
    if (envelope.fault !== undefined) throw new CinemaError("The peer is not a cluster node");
    if (envelope.control !== "goodbye") return;
    // A channel has no replies to wait for, so it can close immediately.
    this.#isLeft = true;
    this.#link.close();
  }

  flushed(): void {}

  unfinished(): void {}

  afterFrame(): undefined {
    return undefined;
  }
}
