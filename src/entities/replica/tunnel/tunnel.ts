/**
 * Connections between replicas through a table of their database. One statement at a time sends and receives for all
 * connections of a replica, so the packets grow with the load, and their number does not. A tunnel that has no peers
 * sends no statement.
 * @module
 */

import type { Connection } from "../../../../remote/mod.ts";
import { StoreError } from "../../../keyed/errors.ts";
import type { PacketTable } from "../../../store/postgres/packet_table.ts";
import { type Clock, ignore, onAbort, Reports, sleep, textOf, waitAtMost } from "../../../actor/spi.ts";
import { GONE_MS, LAST_PACKETS_MS, PACKET_LIFE_MS, TUNNEL_RETRY_MS } from "../limits.ts";
import { TunnelConnection } from "./connection.ts";
import { Pace } from "./pace.ts";
import { type ConnectionId, emptyPacket, type Packet, Packets } from "./packets.ts";

/** What a {@linkcode Tunnel} needs. */
export interface TunnelOptions {
  /** The name of this replica. */
  readonly self: string;
  readonly table: Pick<PacketTable, "exchange" | "sweep">;
  readonly clock: Clock;
  /** Arranges, if it can, that `notified` is called when a packet has come. It is called again if it rejects. */
  readonly subscribe: (subscriber: { readonly notified: () => void; readonly signal: AbortSignal }) => Promise<void>;
}

/** One replica's ends of the connections through the database. */
export class Tunnel implements AsyncDisposable {
  /** Takes the connections that peers open. Without it they are refused. */
  onConnection: ((connection: Connection) => void) | undefined;
  readonly #options: TunnelOptions;
  readonly #packets: Packets;
  readonly #pace: Pace;
  readonly #reports: Reports;
  readonly #connections: Map<string, TunnelConnection> = new Map();
  /** What makes the next packet, for each connection that has one to send. */
  readonly #due: Map<string, () => Packet> = new Map();
  readonly #closed: AbortController = new AbortController();
  readonly #running: Promise<void>;
  #expected: readonly string[] = [];
  /** Since when each peer that has a connection has been silent and without a lease. */
  #missingSince: Map<string, number> = new Map();
  #opened = 0;
  #maintainedAt = -Infinity;
  #subscription: Promise<void> | undefined;

  constructor(options: TunnelOptions) {
    this.#options = options;
    this.#packets = new Packets(options.table, options.self);
    this.#pace = new Pace(options.clock);
    this.#reports = new Reports(options.clock);
    this.#running = this.#run();
  }

  /** Sets the replicas that have a lease, and so may open connections. Those that have one are heard anyway. */
  expect(peers: readonly string[]): void {
    if (peers.some((peer) => !this.#expected.includes(peer))) this.#pace.wake();
    this.#expected = peers;
    this.#resetGone();
  }

  /** Opens a connection to a replica. If that does not answer, only the signal ends the attempt. */
  async connect(peer: string, signal?: AbortSignal): Promise<Connection> {
    signal?.throwIfAborted();
    this.#closed.signal.throwIfAborted();
    const connection = this.#add({ peer, connection: ++this.#opened });
    const stopListening = signal && onAbort(signal, () => connection.close());
    try {
      await connection.accepted();
      return connection;
    } finally {
      stopListening?.();
      signal?.throwIfAborted();
    }
  }

  /** Closes all connections, and sends what was written to them. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort();
    this.#reports.close();
    for (const connection of this.#connections.values()) connection.close();
    this.#pace.wake();
    await waitAtMost(this.#options.clock, LAST_PACKETS_MS, this.#running);
  }

  get #peers(): readonly string[] {
    return [...this.#expected, ...this.#connections.values().map(({ id }) => id.peer)];
  }

  /** No operating system ends the connections of a killed process here. A node that leaves would wait for them. */
  #resetGone(): void {
    const now = this.#options.clock.now();
    const missing = this.#peers.filter((peer) => !this.#expected.includes(peer));
    this.#missingSince = new Map(missing.map((peer) => [peer, this.#missingSince.get(peer) ?? now]));
    for (const connection of this.#connections.values()) {
      const since = this.#missingSince.get(connection.id.peer) ?? now;
      if (now - since >= GONE_MS) connection.reset("that replica has gone");
    }
  }

  #add(id: ConnectionId): TunnelConnection {
    const send = (): void => this.#send(connection.id, () => connection.takePacket());
    const connection = new TunnelConnection(id, send);
    this.#connections.set(keyOf(id), connection);
    send();
    return connection;
  }

  #send(id: ConnectionId, takePacket: () => Packet): void {
    this.#due.set(keyOf(id), takePacket);
    this.#pace.wake();
  }

  async #run(): Promise<void> {
    for (let isLast = false; !isLast;) {
      await this.#pace.pause({ mayReceive: this.#peers.length > 0 });
      isLast = this.#closed.signal.aborted;
      if (this.#peers.length > 0 || this.#due.size > 0) await this.#exchange();
    }
  }

  async #exchange(): Promise<void> {
    const outgoing = this.#due.values().map((takePacket) => takePacket()).toArray();
    this.#due.clear();
    for (const packet of outgoing) if (packet.kind !== "data") this.#connections.delete(keyOf(packet));
    const incoming = await this.#packets.exchange(outgoing, this.#peers).catch((error) => this.#fail(outgoing, error));
    if (incoming === undefined || this.#closed.signal.aborted) return;
    for (const packet of incoming) this.#receive(packet);
    this.#pace.sent(outgoing.map(keyOf));
    if (incoming.length > 0) this.#pace.received();
    this.#maintainIfDue();
  }

  /** The store has already repeated the statement for as long as a server takes to restart. */
  async #fail(lost: readonly Packet[], cause: unknown): Promise<undefined> {
    if (this.#closed.signal.aborted) return;
    for (const packet of lost) this.#connections.get(keyOf(packet))?.reset(textOf(cause), { cause });
    const isReportedByHeartbeat = cause instanceof StoreError && cause.reason === "unreachable";
    if (!isReportedByHeartbeat) {
      this.#reports.warn({ code: "replica-unreachable", subject: this.#options.self, message: textOf(cause) });
    }
    await sleep(this.#options.clock, TUNNEL_RETRY_MS);
  }

  #receive(packet: Packet): void {
    this.#missingSince.delete(packet.peer);
    const key = keyOf(packet);
    const isOpening = packet.kind === "data" && packet.sequence === 0 && packet.connection < 0;
    if (isOpening && !this.#connections.has(key)) this.onConnection?.(this.#add(packet));
    const connection = this.#connections.get(key);
    connection?.receive(packet);
    if (packet.kind === "end" || packet.kind === "reset") {
      this.#connections.delete(key);
      this.#due.delete(key);
    } else if (connection === undefined && packet.kind === "data") {
      this.#send(packet, () => emptyPacket("reset", packet));
    }
  }

  /** Removes the packets for replicas that have ended or are frozen, and subscribes unless that has succeeded. */
  #maintainIfDue(): void {
    const { table, clock, subscribe } = this.#options;
    if (clock.now() - this.#maintainedAt < PACKET_LIFE_MS) return;
    this.#maintainedAt = clock.now();
    table.sweep(PACKET_LIFE_MS).catch(ignore("The next sweep removes them"));
    this.#subscription ??= subscribe({ notified: () => this.#pace.notified(), signal: this.#closed.signal })
      .catch(() => this.#subscription = undefined);
  }
}

function keyOf({ peer, connection }: ConnectionId): string {
  return `${peer} ${connection}`;
}
