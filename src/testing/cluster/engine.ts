/**
 * The event loop of the cluster simulator. It runs events in time order, and gives each host a real driver.
 * @module
 */

import { type Clock, Heap, isDueBefore, type Random } from "../../actor/spi.ts";
import type { CoreEffect, CoreEvent, NodeStateMachine } from "../../../cluster/node/core.ts";
import { Driver, type JoinCheck } from "../../../cluster/node/driver.ts";
import type { GossipChannel, GossipEvents } from "../../../cluster/node/gossip_connections.ts";
import { DIAL_TIMEOUT_MS } from "../../../cluster/node/limits.ts";
import { ClusterCodec } from "../../../cluster/wire/cluster_codec.ts";
import { SimulatedConnection } from "./connection.ts";
import { describe, eventText } from "./describe.ts";
import type { SimulatedHost } from "./host.ts";
import type { InvariantChecker } from "./invariant_checker.ts";
import type { SimulatedNetwork } from "./network.ts";
import type { Trace } from "./trace.ts";

interface Event {
  readonly dueAt: number;
  readonly order: number;
  readonly act: () => void;
}

/** The parts of the simulation that the engine uses. */
export interface EngineHost {
  /** All hosts, by their names. */
  readonly hosts: ReadonlyMap<string, SimulatedHost>;
  /** The network. */
  readonly network: SimulatedNetwork;
  /** The event log. */
  readonly trace: Trace;
  /** Checks the invariants. */
  readonly checker: InvariantChecker;
  /** The source of randomness. */
  readonly random: Random;
}

/** The minimum timer delay, so that time advances even if timers keep being due at once. */
const WAKE_MS_MIN = 0.001;

/** Delay before an unanswered attempt to connect is repeated, as in TCP. */
const RETRY_MS = 1_000;

/** Admits every node without a dial-back. The simulated network alone decides reachability. */
const ADMIT_ALL: JoinCheck = {
  check: (_, done) => done(undefined),
  answered: () => {},
  close: () => Promise.resolve(),
};

/** Runs the events of all hosts in the order of virtual time. */
export class Engine {
  /** The time, in ms. */
  now = 0;
  readonly #simulation: EngineHost;
  readonly #events: Heap<Event> = new Heap<Event>(isDueBefore);
  readonly #connections: Set<SimulatedConnection> = new Set();
  // Only used to describe packets in the trace.
  readonly #reader = new ClusterCodec();
  #order = 0;
  #processed = 0;

  constructor(parts: EngineHost) {
    this.#simulation = parts;
  }

  /** How many events there have been. */
  get processed(): number {
    return this.#processed;
  }

  /** Schedules an action for a virtual time. */
  at(at: number, act: () => void): void {
    this.#events.push({ dueAt: Math.max(at, this.now), order: this.#order++, act });
  }

  /** Runs all events that are due by `end`, and advances the time to `end`. */
  runTo(end: number): void {
    for (let event = this.#events.peek(); event !== undefined && event.dueAt <= end; event = this.#events.peek()) {
      this.#events.pop();
      this.now = event.dueAt;
      this.#processed++;
      event.act();
    }
    this.now = end;
  }

  /** Gives the node of a process that has just started its driver. */
  boot(host: SimulatedHost, cluster: number): void {
    const { core } = host;
    const driver: Driver = new Driver({
      core,
      cluster,
      clock: this.#clockOf(host),
      network: {
        connect: (addr, isBulk, events) => this.#connect(host, addr, isBulk, events),
        closed: () => Promise.resolve(),
      },
      joinCheck: () => ADMIT_ALL,
      emit: (event) => this.#onEvent(host, event),
      failed: () => {},
      metSelf: () => {},
      renewed: () => {},
    });
    host.driver = driver;
  }

  /** Calls a host's core and performs the resulting effects. */
  do(host: SimulatedHost, act: (core: NodeStateMachine, now: number) => CoreEffect[]): void {
    host.driver.perform((now) => act(host.core, now));
    this.#checkUid(host);
  }

  /** Pauses the process of a host. */
  pause(host: SimulatedHost): void {
    host.state = "paused";
    host.pausedAt = Infinity;
    this.#simulation.checker.stopped();
  }

  /** Resumes a paused process, and gives it the timers and the input that have waited. */
  resume(host: SimulatedHost): void {
    host.state = "running";
    host.pausedAt = this.now;
    const timers = host.timers.splice(0);
    const packets = host.inbox.splice(0);
    // A real runtime may serve either the timers or the sockets first.
    const isTimerFirst = this.#simulation.random.next() < 0.5;
    for (const act of isTimerFirst ? [...timers, ...packets] : [...packets, ...timers]) act();
    this.#checkUid(host);
    this.#simulation.checker.stopped();
  }

  /** Asks the seeds once a second, until one has answered. */
  join(host: SimulatedHost, seeds: readonly string[]): void {
    const { core } = host;
    host.seeds = seeds;
    const ask = () => {
      if (host.core !== core || !host.isThere || host.seeds.length === 0) return;
      this.#deliver(host, () => this.do(host, (node, now) => node.join(seeds, now)));
      this.at(this.now + 1_000, ask);
    };
    ask();
  }

  /**
   * Ends the connections to a process that has exited on a host that is still up. `isLeft` means a graceful close;
   * otherwise the peers reconnect and find the port closed.
   */
  endConnections(ended: SimulatedHost, isLeft: boolean): void {
    const { network, trace } = this.#simulation;
    for (const connection of this.#connections) {
      const { from, to } = connection;
      if (to !== ended || !this.#isLinked(from, to)) continue;
      this.at(this.now + network.delay(to.name, from.name), () => {
        if (!isLeft) trace.add(this.now, () => `${from.name} loses its connection to ${to.name}`);
        this.#end(connection, isLeft);
      });
    }
  }

  #clockOf(host: SimulatedHost): Clock {
    const { core } = host;
    return {
      tickMs: 0,
      now: () => this.now + host.clockMs,
      schedule: (delayMs, callback) => {
        let isCancelled = false;
        const fire = () => {
          if (isCancelled) return;
          callback();
          this.#checkUid(host);
        };
        this.at(this.now + Math.max(delayMs, WAKE_MS_MIN), () => {
          if (host.core !== core) return;
          if (host.state === "running") fire();
          else if (host.state === "paused") host.timers.push(fire);
        });
        return { cancel: () => void (isCancelled = true) };
      },
      yield: () => Promise.resolve(),
    };
  }

  /** Delivers input to a process, at once or when it resumes. */
  #deliver(host: SimulatedHost, act: () => void): void {
    if (host.state === "running") {
      act();
      this.#checkUid(host);
    } else if (host.state === "paused") host.inbox.push(act);
  }

  /** Notifies the invariant checker if a node has raised its uid. */
  #checkUid(host: SimulatedHost): void {
    const { self } = host.core;
    if (self.uid === host.uid) return;
    host.uid = self.uid;
    this.#simulation.checker.started(self);
  }

  #onEvent(host: SimulatedHost, event: CoreEvent): void {
    const { checker, trace } = this.#simulation;
    this.#checkUid(host);
    host.heard(event);
    trace.add(this.now, () => `${host.name} ${eventText(event)}`);
    checker.heard(host, event);
  }

  #connect(from: SimulatedHost, addr: string, isBulk: boolean, events: GossipEvents): GossipChannel {
    const { hosts, network } = this.#simulation;
    const to = hosts.get(hostOf(addr));
    // An unknown host never answers.
    if (to === undefined) return { say: () => false, close: () => {}, drained: () => Promise.resolve() };
    const connection = new SimulatedConnection(
      { from, to, isBulk },
      events,
      network.epoch,
      (...sent) => this.#send(...sent),
    );
    this.#connections.add(connection);
    this.#dial(connection, this.now + DIAL_TIMEOUT_MS);
    return connection;
  }

  /** Retries until the host answers or the attempt times out. */
  #dial(connection: SimulatedConnection, endsAt: number): void {
    const { network, trace } = this.#simulation;
    const { from, to } = connection;
    if (this.#isGone(connection) || connection.isOpen) return;
    if (this.now >= endsAt) return this.#fail(connection, "the connection timed out", false);
    const again = (at: number) => this.at(Math.min(at, endsAt), () => this.#dial(connection, endsAt));
    if (!this.#isLinked(from, to) || !network.mayConnect(from.name, to.name) || to.state === "dark") {
      return again(this.now + RETRY_MS);
    }
    const roundTripMs = network.delay(from.name, to.name) + network.delay(to.name, from.name);
    this.at(this.now + roundTripMs, () => {
      if (this.#isGone(connection)) return;
      if (to.state === "closed") {
        trace.add(this.now, () => `${from.name} is refused by ${to.name}`);
        return this.#fail(connection, "Connection refused", true);
      }
      if (to.state === "paused") again(endsAt);
      // The handshake waits until the accepting process runs.
      this.#deliver(to, () => {
        if (this.#isGone(connection)) return;
        connection.accepted();
        this.#deliver(from, () => !this.#isGone(connection) && connection.events.opened(to.id));
      });
    });
  }

  #fail(connection: SimulatedConnection, why: string, isPortClosed: boolean): void {
    this.#deliver(connection.from, () => {
      if (this.#isGone(connection)) return;
      this.#forget(connection);
      connection.events.failed(new Error(why), isPortClosed);
    });
  }

  /** Notifies the dialling side that a connection has ended. */
  #end(connection: SimulatedConnection, isLeft: boolean): void {
    this.#deliver(connection.from, () => {
      if (this.#isGone(connection)) return;
      this.#forget(connection);
      if (connection.isOpen) connection.events.ended({ isLeft, error: undefined });
      else connection.events.failed(new Error("the connection was closed"), false);
    });
  }

  /** Whether a connection was closed or its dialling process has ended. If so, the connection is dropped. */
  #isGone(connection: SimulatedConnection): boolean {
    if (!connection.isClosed && connection.isHeldBy(connection.from)) return false;
    this.#forget(connection);
    return true;
  }

  #forget(connection: SimulatedConnection): void {
    this.#connections.delete(connection);
    connection.close();
  }

  #send(connection: SimulatedConnection, from: SimulatedHost, bytes: Uint8Array): void {
    const { network, trace } = this.#simulation;
    const to = from === connection.from ? connection.to : connection.from;
    from.sent(bytes.length);
    const arrive = (at: number) => this.at(at, () => this.#arrive(connection, to, bytes));
    const isSent = this.#passes(connection, from, bytes.length) && network.carry(from, to, connection.isBulk, arrive);
    if (!trace.isOn) return;
    const verb = isSent ? "sends" : "loses";
    trace.add(this.now, () => `${from.name} ${verb} to ${to.addr}: ${this.#describe(bytes)} (${bytes.length} bytes)`);
  }

  /** Whether a packet gets past firewalls and size limits. One that is too large blocks its sender permanently. */
  #passes(connection: SimulatedConnection, host: SimulatedHost, bytes: number): boolean {
    const { network } = this.#simulation;
    const { from, to, epoch, stuck } = connection;
    if (epoch < network.epoch && network.isForgotten(from.name, to.name, epoch)) return false;
    if (bytes > network.bytesMax(host.name, host === from ? to.name : from.name)) stuck.add(host);
    return stuck.size === 0 || !stuck.has(host);
  }

  #arrive(connection: SimulatedConnection, to: SimulatedHost, bytes: Uint8Array): void {
    const { from } = connection;
    // The process that was connected has ended: whatever runs there now does not know the connection.
    if (!connection.isHeldBy(to)) return to === from ? this.#forget(connection) : this.#end(connection, false);
    const sender = to === from ? connection.to : from;
    this.#deliver(to, () => {
      this.#simulation.trace.add(this.now, () => `${to.name} has from ${sender.name}: ${this.#describe(bytes)}`);
      if (to !== from) to.driver.receive(bytes, connection.peerOf(to));
      else if (!connection.isClosed) connection.events.received(bytes, connection.peerOf(to));
    });
  }

  #isLinked(a: SimulatedHost, b: SimulatedHost): boolean {
    const { network } = this.#simulation;
    return network.isOpen(a.name, b.name) && network.isOpen(b.name, a.name);
  }

  #describe(bytes: Uint8Array): string {
    const message = this.#reader.decode(bytes);
    return message === undefined ? "something unknown" : describe(message);
  }
}

function hostOf(addr: string): string {
  return addr.slice(0, addr.lastIndexOf(":"));
}
