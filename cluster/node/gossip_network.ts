/**
 * Gossip connections over a real transport.
 * @module
 */

import { Channel, type Dialled, isPortClosed } from "../../remote/spi.ts";
import type { Clock } from "../../src/actor/spi.ts";
import type { GossipChannel, GossipEvents, GossipNetwork } from "./gossip_connections.ts";

/** Connects to an address and performs the handshake. */
export type Dial = (addr: string, signal: AbortSignal) => Promise<Dialled>;

/** Opens real gossip connections. The simulator has its own {@linkcode GossipNetwork}. */
export class MachineNetwork implements GossipNetwork {
  readonly #clock: Clock;
  readonly #dial: Dial;
  readonly #running: Set<Promise<void>> = new Set();
  /** The connection that `reuse` offers, by its address. */
  readonly #offered: Map<string, Dialled> = new Map();

  constructor(clock: Clock, dial: Dial) {
    this.#clock = clock;
    this.#dial = dial;
  }

  connect(addr: string, _isBulk: boolean, events: GossipEvents): GossipChannel {
    const connection = new MachineChannel(events);
    const offered = this.#offered.get(addr);
    this.#offered.delete(addr);
    const running = connection.run(this.#clock, async (signal) => offered ?? await this.#dial(addr, signal));
    this.#running.add(running);
    running.finally(() => this.#running.delete(running));
    return connection;
  }

  /**
   * Calls `action`. If that synchronously connects to `addr`, it gets the open connection `dialled`, which saves a
   * handshake. Otherwise `dialled` is closed.
   */
  reuse(addr: string, dialled: Dialled, action: () => void): void {
    this.#offered.set(addr, dialled);
    try {
      action();
    } finally {
      if (this.#offered.delete(addr)) dialled.connection.close();
    }
  }

  async closed(): Promise<void> {
    await Promise.all(this.#running);
  }
}

class MachineChannel implements GossipChannel {
  readonly #events: GossipEvents;
  readonly #stop: AbortController = new AbortController();
  #channel: Channel | undefined;

  constructor(events: GossipEvents) {
    this.#events = events;
  }

  say(payload: Uint8Array): boolean {
    return this.#channel?.say(payload) ?? false;
  }

  close(): void {
    this.#stop.abort();
    this.#channel?.close();
  }

  async drained(): Promise<void> {
    await this.#channel?.drained();
  }

  /** Connects, and reads until the connection has ended. It never rejects. */
  async run(clock: Clock, dial: (signal: AbortSignal) => Promise<Dialled>): Promise<void> {
    const { signal } = this.#stop;
    const events = this.#events;
    let dialled: Dialled;
    try {
      dialled = await dial(signal);
    } catch (error) {
      if (!signal.aborted) events.failed(error, isPortClosed(error));
      return;
    }
    if (signal.aborted) return dialled.connection.close();
    const channel = new Channel(dialled, clock, (payload, peer) => events.received(payload, peer));
    this.#channel = channel;
    events.opened(channel.node);
    const error = await channel.run();
    if (!signal.aborted) events.ended({ isLeft: channel.isLeft, error });
  }
}
