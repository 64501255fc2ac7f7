/**
 * Gossip connections between simulated hosts, opened and closed by the real connection policy. Each packet is lost,
 * delayed or reordered independently. The whole connection stalls if a firewall forgets it or drops an oversized
 * packet.
 * @module
 */

import type { Driver } from "../../../cluster/node/driver.ts";
import type { GossipChannel, GossipEvents, GossipPeer } from "../../../cluster/node/gossip_connections.ts";
import type { SimulatedHost } from "./host.ts";

/** Carries a packet over a connection, from one of its hosts. */
export type Carry = (connection: SimulatedConnection, sender: SimulatedHost, payload: Uint8Array) => void;

/** A simulated gossip connection, whose packets may each be lost, delayed or reordered. */
export class SimulatedConnection implements GossipChannel {
  /** The dialling host. */
  readonly from: SimulatedHost;
  /** The accepting host. */
  readonly to: SimulatedHost;
  /** Whether this is a bulk connection. */
  readonly isBulk: boolean;
  /** The callbacks of the dialling host. */
  readonly events: GossipEvents;
  /** The network's epoch when the connection was opened. */
  readonly epoch: number;
  /** The hosts that have sent an oversized packet, which blocks all their later packets. */
  readonly stuck: Set<SimulatedHost> = new Set();
  /** Whether the connection was established. */
  isOpen = false;
  /** Whether it was closed, or has ended. */
  isClosed = false;
  readonly #carry: Carry;
  // The processes at both ends. Either host may have restarted since.
  readonly #dialler: Driver;
  #accepter: Driver | undefined;

  /** Begins a connection of the process that runs on `from` now. */
  constructor(
    { from, to, isBulk }: { readonly from: SimulatedHost; readonly to: SimulatedHost; readonly isBulk: boolean },
    events: GossipEvents,
    epoch: number,
    carry: Carry,
  ) {
    this.from = from;
    this.to = to;
    this.isBulk = isBulk;
    this.events = events;
    this.epoch = epoch;
    this.#carry = carry;
    this.#dialler = from.driver;
  }

  /** The process that runs on `to` now has accepted it. */
  accepted(): void {
    this.isOpen = true;
    this.#accepter = this.to.driver;
  }

  /** Whether the process that was connected still runs on one of the hosts. */
  isHeldBy(host: SimulatedHost): boolean {
    return host.isThere && host.driver === (host === this.from ? this.#dialler : this.#accepter);
  }

  /** The other end, as a host sees it. */
  peerOf(host: SimulatedHost): GossipPeer {
    const other = host === this.from ? this.to : this.from;
    return {
      node: other.id,
      remote: { hostname: other.name, port: 7000 },
      say: (payload) => {
        if (!this.isClosed) this.#carry(this, host, payload);
        return !this.isClosed;
      },
    };
  }

  say(payload: Uint8Array): boolean {
    if (!this.isClosed) this.#carry(this, this.from, payload);
    return !this.isClosed;
  }

  close(): void {
    this.isClosed = true;
  }

  drained(): Promise<void> {
    return Promise.resolve();
  }
}
