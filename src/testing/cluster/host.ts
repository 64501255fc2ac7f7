/**
 * One host of a simulation, with the process that runs on it.
 * @module
 */

import type { CoreEvent, NodeStateMachine } from "../../../cluster/node/core.ts";
import type { Driver } from "../../../cluster/node/driver.ts";
import type { SimulatedEvent } from "./options.ts";

/**
 * The state of a process: running, paused (SIGSTOP) or dead. With `"closed"` the host is still up and refuses
 * connections; with `"dark"` the host is gone too, and nothing answers.
 */
export type HostState = "running" | "paused" | "closed" | "dark";

/** The network traffic that a simulated host has sent. */
export interface Traffic {
  /** The number of packets. */
  readonly packets: number;
  /** Their total size in bytes, including framing. */
  readonly bytes: number;
}

/** Bytes around each message: the length, and the envelope with the type of the message. */
const FRAME_BYTES = 17;

/** Maximum events kept per host, not counting status changes. Later events are dropped. */
const EVENTS_MAX = 10_000;

/** A simulated machine: it keeps its name and address while its process dies and restarts. */
export class SimulatedHost {
  /** The name of the host; its address begins with it. */
  readonly name: string;
  /** Its number, from 0 on. */
  readonly index: number;
  /** Where its process listens. */
  readonly addr: string;
  /** Input that arrived while the process was paused, in order. */
  readonly inbox: (() => void)[] = [];
  /** Timers that became due while the process was paused. */
  readonly timers: (() => void)[] = [];
  /** The node's events, except status changes. */
  readonly events: SimulatedEvent[] = [];
  /** The state of the process. */
  state: HostState = "running";
  /** The node; a restart makes a new one. */
  core: NodeStateMachine;
  /** The node's driver, the same as in a real node. */
  driver!: Driver;
  /** The last uid reported to the invariant checker. */
  uid: number;
  /** When the last pause of the process ended; `Infinity` while it is paused. */
  pausedAt: number;
  /** Seeds that have not answered yet. */
  seeds: readonly string[] = [];
  #clockMs = 0;
  #packets = 0;
  #bytes = 0;

  /** Creates a host whose process runs. */
  constructor(name: string, index: number, addr: string, core: NodeStateMachine) {
    this.name = name;
    this.index = index;
    this.addr = addr;
    this.core = core;
    this.uid = core.self.uid;
    this.pausedAt = -Infinity;
  }

  /** The name of the node on it. */
  get id(): string {
    return this.core.self.id;
  }

  /** Whether its process is alive: running or paused. */
  get isThere(): boolean {
    return this.state === "running" || this.state === "paused";
  }

  /** How many milliseconds its clock is ahead of the virtual time. */
  get clockMs(): number {
    return this.#clockMs;
  }

  /** What it has sent. */
  get traffic(): Traffic {
    return { packets: this.#packets, bytes: this.#bytes };
  }

  /** Puts its clock forward, or back. */
  jump(ms: number): void {
    this.#clockMs += ms;
  }

  /** Replaces the process that has ended by a new one. */
  replace(core: NodeStateMachine): void {
    this.core = core;
    this.uid = core.self.uid;
    this.state = "running";
    this.pausedAt = -Infinity;
    this.inbox.length = 0;
    this.timers.length = 0;
    this.events.length = 0;
  }

  /** Counts a packet that it sends. */
  sent(bytes: number): void {
    this.#packets++;
    this.#bytes += bytes + FRAME_BYTES;
  }

  /** Records an event. */
  heard(event: CoreEvent): void {
    if (event.kind === "synced") this.seeds = [];
    const simulated = simulatedEventOf(event);
    if (simulated !== undefined && this.events.length < EVENTS_MAX) this.events.push(simulated);
  }
}

function simulatedEventOf(event: CoreEvent): SimulatedEvent | undefined {
  const { kind } = event;
  switch (kind) {
    case "appeared":
      return { kind, about: event.location.name, detail: event.location.node };
    case "gone":
      return { kind, about: event.location.name, detail: event.reason };
    case "name-lost":
      return { kind, about: event.name, detail: event.winner.node };
    case "conflict":
      return { kind, about: event.known.id, detail: event.other.addr };
    case "refused":
      return { kind, about: event.addr, detail: event.code };
    case "rejected":
      return { kind, about: event.addr, detail: event.reason };
    default:
      return undefined;
  }
}
