/**
 * Presents the nodes of a Cinema-rs cluster among this node's members, actors and events.
 * @module
 */

import { type RemoteClient, WireError } from "../../remote/mod.ts";
import { textOf } from "../../src/actor/spi.ts";
import { formatAddress } from "../node/format_address.ts";
import type { Location } from "../directory/entry.ts";
import type { ClusterEvent, ClusterMember } from "../node/events.ts";
import { CompatBridge, type CompatBridgeOptions } from "./bridge.ts";
import type { CompatEvent } from "./peers.ts";
import { Repeats } from "./repeats.ts";

/** Options of {@linkcode Peering.open}. */
export interface PeeringOptions extends Omit<CompatBridgeOptions, "emit"> {
  /** Receives the user-visible events. */
  readonly emit: (event: ClusterEvent) => void;
  /** Called when a peer's actor becomes available. */
  readonly appeared: (location: Location) => void;
  /** Called when a peer's actor is no longer available. */
  readonly gone: (location: Location, reason: string) => void;
}

/** Owns a {@linkcode CompatBridge}, and translates its events into cluster events and actor locations. */
export class Peering {
  readonly #options: PeeringOptions;
  readonly #actors: Map<string, Location> = new Map();
  #bridge!: CompatBridge;
  readonly #repeats: Repeats = new Repeats();
  // Resolves when the bridge has closed.
  #reporting: Promise<void> | undefined;

  private constructor(options: PeeringOptions) {
    this.#options = options;
  }

  /**
   * Starts listening for Cinema-rs nodes.
   *
   * @throws {BindError} When the address is in use, or other machines can reach it and `insecure` is not set.
   */
  static async open(options: PeeringOptions): Promise<Peering> {
    const peering = new Peering(options);
    peering.#bridge = await CompatBridge.open({ ...options, emit: (event) => peering.#onEvent(event) });
    peering.#reporting = peering.#reportUndelivered();
    return peering;
  }

  /** Where it listens. */
  get port(): number {
    return this.#bridge.address.port;
  }

  /** The peers. */
  get members(): ClusterMember[] {
    return this.#bridge.peers.map(({ id, addr, status }) => ({ id, addr, status }));
  }

  /** Their actors. */
  get actors(): Iterable<Location> {
    return this.#actors.values();
  }

  /** Adds a seed address, which is retried indefinitely. */
  addPeer(addr: string): void {
    this.#bridge.addPeer(addr);
  }

  /** Where an actor of a peer is. */
  lookup(name: string): Location | undefined {
    return this.#actors.get(name);
  }

  /** The connection to the actors of a peer; undefined for one that is unknown or down. */
  client(node: string): RemoteClient | undefined {
    return this.#bridge.client(node);
  }

  /** Closes the bridge. Messages that are still open after `timeout` ms are abandoned. */
  async close(timeout: number): Promise<void> {
    await this.#bridge.close({ timeout });
    await this.#reporting;
  }

  /** Reports undelivered messages as local events, because a Cinema-rs sender cannot be notified. */
  async #reportUndelivered(): Promise<void> {
    for await (const event of this.#bridge.serverEvents) {
      if (event.kind === "dead-letter") {
        this.#rejected(event.node, `"${event.messageType}" was not handled: ${textOf(event.error)}`);
      } else if (event.kind === "disconnected" && event.error instanceof WireError) {
        this.#rejected(formatAddress(event.remote), event.error.message);
      }
    }
  }

  /** Reports a rejected message, unless the same problem was reported recently, here or by the bridge. */
  #rejected(addr: string, reason: string): void {
    const { clock, emit } = this.#options;
    if (this.#repeats.isNews(subjectOf(addr, reason), clock.now())) emit({ kind: "rejected", addr, reason });
  }

  #onEvent(event: CompatEvent): void {
    const { clock, emit, intervalMs: retryInMs } = this.#options;
    switch (event.kind) {
      case "status":
        return emit({ kind: event.status, member: { id: event.id, addr: event.addr, status: event.status } });
      case "actor":
        return this.#moved(event.name, event.node);
      case "rejected":
        this.#repeats.isNews(subjectOf(event.addr, event.reason), clock.now());
        return emit({ kind: "rejected", addr: event.addr, reason: event.reason });
      case "unreachable":
        return emit({ kind: "unreachable", addr: event.addr, error: event.error, retryInMs });
    }
  }

  /** Cinema-rs reports only a name's current location, so the reason for a removal is inferred. */
  #moved(name: string, node: string | undefined): void {
    const { appeared, gone } = this.#options;
    const before = this.#actors.get(name);
    this.#actors.delete(name);
    if (before !== undefined) gone(before, this.#isAlive(before.node) ? "stopped" : "node-down");
    if (node === undefined) return;
    const actorType = this.#bridge.lookup(name)?.actorType ?? "";
    const location = { name, node, uid: 0, actorType, entryUid: 0 };
    this.#actors.set(name, location);
    appeared(location);
  }

  #isAlive(node: string): boolean {
    return this.#bridge.peers.some(({ id, status }) => id === node && status !== "down");
  }
}

/** The key for deduplicating events. Omits the port, which differs for each incoming connection. */
function subjectOf(addr: string, reason: string): string {
  return `${addr.slice(0, addr.lastIndexOf(":"))} ${reason}`;
}
