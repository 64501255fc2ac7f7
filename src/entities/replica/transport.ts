/**
 * Connects two replicas over TCP, or through the database if either has `listen: false`.
 *
 * Nothing falls back from one to the other. That would hide a wrong firewall behind slow calls, and let any laptop with
 * the URL take over actors.
 * @module
 */

import type { Address, Connection, Listener, Transport, TransportConnectOptions } from "../../../remote/mod.ts";
import { AcceptQueue, tcpTransport } from "../../../remote/spi.ts";
import type { ReplicaTable } from "../../store/postgres/replica_table.ts";
import { CinemaError, onAbort } from "../../actor/spi.ts";
import { formatAddress } from "../../../cluster/node/format_address.ts";
import { systemLookup } from "../../../cluster/node/system_lookup.ts";
import { isPortless, needTunnel } from "../../../cluster/node/replica_names.ts";
import type { Tunnel } from "./tunnel/tunnel.ts";

/** The port in the address of a replica that has none. An address must have one. */
const NOMINAL_PORT = 1;

/** The transport of a node that was opened from a URL. */
export class ReplicaTransport implements Transport {
  readonly #self: string;
  readonly #table: Pick<ReplicaTable, "replicas">;
  readonly #tunnel: Tunnel;
  readonly #tcp: Transport = tcpTransport();
  /** The replicas that had a lease at the last heartbeat, and to which the tunnel leads. */
  #peers: readonly string[] = [];
  #nextHeartbeat: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor(self: string, table: Pick<ReplicaTable, "replicas" | "onHeartbeat">, tunnel: Tunnel) {
    this.#self = self;
    this.#table = table;
    this.#tunnel = tunnel;
    table.onHeartbeat((names) => {
      this.#peers = names.filter((name) => name !== self && needTunnel(self, name));
      tunnel.expect(this.#peers);
      this.#nextHeartbeat.resolve();
      this.#nextHeartbeat = Promise.withResolvers();
    });
  }

  /** Resolves the name of a host, unless the tunnel leads to it. */
  async lookup(hostname: string): Promise<readonly string[]> {
    return needTunnel(this.#self, hostname) ? [] : await systemLookup(hostname);
  }

  async connect(address: Address, { signal }: TransportConnectOptions = {}): Promise<Connection> {
    const { hostname } = address;
    if (!needTunnel(this.#self, hostname)) return await this.#tcp.connect(address, { signal });
    const peer = isPortless(hostname) ? hostname : await unlessAborted(this.#nameAt(formatAddress(address)), signal);
    // Gossip can name a new replica before a heartbeat does. But a node also keeps dialling those that have gone, which
    // must not keep the tunnel running.
    while (!this.#peers.includes(peer)) await unlessAborted(this.#nextHeartbeat.promise, signal);
    return await this.#tunnel.connect(peer, signal);
  }

  async listen(address: Address): Promise<Listener> {
    if (isPortless(address.hostname)) return this.#listenInTunnel({ ...address, port: NOMINAL_PORT });
    const port = await this.#tcp.listen(address);
    // The node listens first. A further port is that of a bridge to Cinema-rs.
    return this.#tunnel.onConnection === undefined ? merged(port, this.#listenInTunnel(port.address)) : port;
  }

  #listenInTunnel(address: Address): AcceptQueue {
    if (this.#tunnel.onConnection !== undefined) throw new CinemaError(`Cannot listen twice as ${this.#self}`);
    const listener = new AcceptQueue(address, () => this.#tunnel.onConnection = undefined);
    this.#tunnel.onConnection = (connection) => listener.push(connection);
    return listener;
  }

  async #nameAt(addr: string): Promise<string> {
    const { holders } = await this.#table.replicas();
    // A killed replica still has its lease when its successor takes the address.
    const [latest] = holders.filter((holder) => holder.addr === addr).sort((a, b) => b.heardAt - a.heardAt);
    if (latest === undefined) throw new CinemaError(`Cannot find a replica at ${addr} that has a lease`);
    return latest.name;
  }
}

/** Accepts from both listeners. Connections to the port wait there until one is asked for. */
function merged(port: Listener, queue: AcceptQueue): Listener {
  let accepting: Promise<void> | undefined;
  return {
    address: port.address,
    async accept() {
      accepting ??= port.accept().then((connection) => {
        accepting = undefined;
        if (connection !== undefined) queue.push(connection);
      });
      const connection = await queue.accept();
      // Deno frees the port only when the pending accept has ended.
      if (connection === undefined) await accepting;
      return connection;
    },
    close() {
      port.close();
      queue.close();
    },
  };
}

function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  return new Promise((resolve, reject) => {
    const stopListening = signal && onAbort(signal, () => reject(signal.reason));
    promise.then(resolve, reject).finally(stopListening);
  });
}
