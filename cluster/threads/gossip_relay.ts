/**
 * Gossip between threads, forwarded by the main thread. There are too few packets to justify a connection for each pair
 * of threads.
 * @module
 */

import { queueRealMicrotask } from "../../src/actor/spi.ts";
import type { GossipChannel, GossipEvents, GossipNetwork, GossipPeer } from "../node/gossip_connections.ts";

/** A packet on its way from one thread to another. */
export interface RelayedPacket {
  readonly kind: "gossip";
  readonly from: string;
  readonly to: string;
  readonly payload: Uint8Array;
}

/** The gossip of one thread. A packet for a thread that has ended is dropped. */
export class GossipRelay implements GossipNetwork {
  readonly #id: string;
  readonly #post: (gossip: RelayedPacket) => void;

  /** Creates the relay of the thread `id`. */
  constructor(id: string, post: (gossip: RelayedPacket) => void) {
    this.#id = id;
    this.#post = post;
  }

  /** Returns the thread `to` as a gossip peer. */
  peer(to: string): GossipPeer {
    const say = (payload: Uint8Array) => {
      // Copy the bytes, because posting a view would clone its whole buffer.
      this.#post({ kind: "gossip", from: this.#id, to, payload: payload.slice() });
      return true;
    };
    return { node: to, remote: { hostname: to, port: 0 }, say };
  }

  connect(addr: string, _isBulk: boolean, events: GossipEvents): GossipChannel {
    const { node, say } = this.peer(addr.slice(0, addr.lastIndexOf(":")));
    let isOpen = true;
    queueRealMicrotask(() => isOpen && events.opened(node));
    return { say, close: () => void (isOpen = false), drained: () => Promise.resolve() };
  }

  closed(): Promise<void> {
    return Promise.resolve();
  }
}
