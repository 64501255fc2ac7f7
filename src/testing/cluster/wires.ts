/**
 * The transport of simulated processes: their listeners, and the connections between them.
 * @module
 */

import { AcceptQueue } from "../../../remote/transport/accept_queue.ts";
import { PipeConnection } from "../../../remote/transport/pipe_connection.ts";
import {
  type Address,
  type Connection,
  inProcess,
  type Listener,
  type Transport,
  type TransportConnectOptions,
} from "../../../remote/transport/transport.ts";
import type { SimulatedNetwork } from "./network.ts";
import type { Process, SimulatedTime } from "./process.ts";
import { Wire } from "./wire.ts";

/** Delay before an unanswered attempt to connect is repeated, as in TCP. */
const RETRY_MS = 1_000;

/** A port on which a process listens. */
interface SimulatedPort {
  readonly process: Process;
  readonly queue: AcceptQueue;
}

/** All listeners and connections of a simulation. */
export class Wires {
  readonly #time: SimulatedTime;
  readonly #network: SimulatedNetwork;
  // By host and port.
  readonly #listeners: Map<string, SimulatedPort> = new Map();
  readonly #processes: () => ReadonlyMap<string, Process>;
  readonly #open: Set<Wire> = new Set();
  #nextPort = 49_152;

  constructor(time: SimulatedTime, network: SimulatedNetwork, processes: () => ReadonlyMap<string, Process>) {
    this.#time = time;
    this.#network = network;
    this.#processes = processes;
  }

  /** The transport of a process. */
  of(process: Process): Transport {
    return inProcess({
      connect: (address, options) => this.#connect(process, address, options),
      listen: (address) => this.#listen(process, address),
    });
  }

  /** Retries the delivery of held data after the network has changed. */
  changed(): void {
    for (const wire of this.#open) wire.deliver();
  }

  /** Cleans up after a process. If its host is still up, its connections are reset and its ports refuse new ones. */
  ended(process: Process): void {
    for (const [name, listener] of this.#listeners) if (listener.process === process) this.#listeners.delete(name);
    for (const wire of this.#open) {
      if (wire.from === process) {
        if (process.state === "closed") wire.reset();
        else this.#open.delete(wire);
      } else if (wire.to === process) this.#open.delete(wire);
    }
  }

  #listen(process: Process, { hostname, port }: Address): Promise<Listener> {
    const address = { hostname, port: port === 0 ? this.#nextPort++ : port };
    const name = `${process.host}:${address.port}`;
    if (this.#listeners.has(name)) return Promise.reject(new Error(`Address already in use: ${name}`));
    const queue = new AcceptQueue(address, () => this.#listeners.delete(name));
    this.#listeners.set(name, { process, queue });
    return Promise.resolve(queue);
  }

  #connect(from: Process, address: Address, { signal }: TransportConnectOptions = {}): Promise<Connection> {
    return new Promise((resolve, reject) => {
      let isOver = false;
      const settle = (act: () => void) => {
        if (isOver) return;
        isOver = true;
        signal?.removeEventListener("abort", abort);
        from.do(act);
      };
      const abort = () => settle(() => reject(signal!.reason));
      const attempt = () => {
        if (isOver) return;
        const to = this.#processes().get(address.hostname);
        if (to === undefined) return settle(() => reject(new Error(`Cannot find the host ${address.hostname}`)));
        if (!this.#isLinked(from, to) || to.state === "dark") return void this.#time.after(RETRY_MS, attempt);
        const roundTripMs = this.#network.delay(from.host, to.host) + this.#network.delay(to.host, from.host);
        this.#time.after(roundTripMs, () => {
          const listener = this.#listeners.get(`${to.host}:${address.port}`);
          const isPortClosed = listener === undefined || this.#processes().get(to.host) !== to;
          settle(() => isPortClosed ? reject(refused(address)) : resolve(this.#established(from, listener, address)));
        });
      };
      if (signal?.aborted) return reject(signal.reason);
      signal?.addEventListener("abort", abort, { once: true });
      from.output(attempt);
    });
  }

  #established(from: Process, { process: to, queue }: SimulatedPort, address: Address): Connection {
    const parts = { timeline: this.#time, network: this.#network, epoch: this.#network.epoch };
    const over = (wire: Wire) => this.#open.delete(wire);
    const there = new Wire(from, to, parts, over);
    const back = new Wire(to, from, parts, over);
    this.#open.add(there).add(back);
    const accepted = new PipeConnection({ hostname: from.host, port: this.#nextPort++ }, there, back);
    to.do(() => queue.push(accepted));
    return new PipeConnection(address, back, there);
  }

  #isLinked(a: Process, b: Process): boolean {
    const network = this.#network;
    return a.host === b.host ||
      (network.isOpen(a.host, b.host) && network.isOpen(b.host, a.host) && network.mayConnect(a.host, b.host));
  }
}

function refused({ hostname, port }: Address): Error {
  return Object.assign(new Error(`Connection refused: ${hostname}:${port}`), { code: "ECONNREFUSED" });
}
