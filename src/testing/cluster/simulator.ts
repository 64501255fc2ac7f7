/**
 * A cluster of many nodes in one process, in virtual time, from a seed.
 * @module
 */

import { refuseText, refuseUnknown } from "../../actor/spi.ts";
import { SeededRandom } from "../spi.ts";
import { checkConfig, type MembershipConfig, PRESETS, TUNING_OPTIONS } from "../../../cluster/membership/config.ts";
import type { NodeStatus } from "../../../cluster/membership/member.ts";
import { Engine } from "./engine.ts";
import type { SimulatedHost, Traffic } from "./host.ts";
import { type FalseDown, InvariantChecker } from "./invariant_checker.ts";
import { CALM_NETWORK, type NetworkFault, SimulatedNetwork, type SimulatedNetworkOptions } from "./network.ts";
import type {
  ClusterSimulatorOptions,
  CrashOptions,
  PartitionOptions,
  RegisterActorOptions,
  SimulatedEvent,
  SimulatedNode,
  StartOptions,
} from "./options.ts";
import { addrOf, CLUSTER_TAG, Population } from "./population.ts";
import { SimulationError, Trace } from "./trace.ts";
import { hasOneDirectory, hasOneView, updatesMax } from "./views.ts";
import { CRASH_OPTIONS, NETWORK_OPTIONS, PARTITION_OPTIONS, SIMULATOR_OPTIONS } from "./known_options.ts";

const FIRST = "node-1";

/**
 * A simulator for tuning gossip and failure detection. To test your own actors on several hosts, use
 * {@linkcode Simulation} instead.
 *
 * It runs the real membership, directory and codec of many nodes with a deterministic clock, network and randomness. An
 * hour of a small cluster takes a fraction of a second. A violated invariant, such as a healthy member declared down or
 * a dead member revived, throws a {@linkcode SimulationError} that names the seed.
 *
 * @example
 * ```ts
 * import { ClusterSimulator } from "@cinema/cinema/testing";
 * import { assert, assertLess } from "@std/assert";
 *
 * const sim = new ClusterSimulator({ nodes: 5, seed: 7, network: { loss: 0.05 } });
 * sim.run(60_000); // a virtual minute
 * sim.crash("node-3", { isFast: false });
 * const tookMs = sim.runUntil(() => sim.isDownEverywhere("node-3"), 20_000);
 * assertLess(tookMs, 10_000);
 *
 * const fault = sim.partition(["node-1"], ["node-2", "node-4", "node-5"]);
 * sim.run(120_000);
 * fault.heal();
 * sim.runUntil(() => sim.isConverged, 30_000);
 * assert(sim.trace().includes("node-1"));
 * ```
 */
export class ClusterSimulator {
  readonly #seed: number;
  readonly #config: MembershipConfig;
  readonly #population: Population;
  readonly #network: SimulatedNetwork;
  readonly #trace: Trace;
  readonly #checker: InvariantChecker;
  readonly #engine: Engine;
  readonly #faultedAt: Map<string, number> = new Map();

  /** Starts all nodes. */
  constructor(options: ClusterSimulatorOptions) {
    refuseUnknown(SIMULATOR_OPTIONS, options);
    const { nodes, seed, preset = "lan", tuning, network, isFormed = true, traceMax = 1_000 } = options;
    const { countsFalseDowns = false, graceMs = 60_000 } = options;
    refuseUnknown(NETWORK_OPTIONS, network);
    refuseUnknown(TUNING_OPTIONS, tuning);
    this.#seed = seed;
    const random = new SeededRandom(seed);
    const now = () => this.#engine.now;
    const config = this.#config = checkConfig({ ...PRESETS[preset], ...tuning });
    this.#population = new Population({ config, random, now });
    this.#network = new SimulatedNetwork(random, now, { ...CALM_NETWORK, ...network });
    this.#trace = new Trace(traceMax);
    const shared = { hosts: this.#population.hosts, network: this.#network };
    this.#checker = new InvariantChecker({
      ...shared,
      now,
      countsFalseDowns,
      graceMs,
      fail: (message) => this.fail(message),
    });
    this.#engine = new Engine({ ...shared, random, trace: this.#trace, checker: this.#checker });
    for (let i = 1; i <= nodes; i++) this.#boot(`node-${i}`, `node-${i}`);
    const introductions = isFormed ? this.#population.introductions() : [];
    for (const [host, message] of introductions) this.#engine.do(host, (core, at) => core.receive(message, at));
    for (const host of this.#population.hosts.values()) {
      if (!isFormed && host.name !== FIRST) this.#engine.join(host, [addrOf(FIRST)]);
      this.#engine.do(host, (core, at) => core.start(at));
    }
  }

  /** The virtual time, in milliseconds. */
  get now(): number {
    return this.#engine.now;
  }

  /** The number of simulation events processed so far. */
  get events(): number {
    return this.#engine.processed;
  }

  /** The names of all hosts. */
  get hosts(): string[] {
    return [...this.#population.hosts.keys()];
  }

  /** The hosts whose process is running and not paused. */
  get running(): string[] {
    return this.#population.running().map(({ name }) => name);
  }

  /** The hosts whose process is paused. */
  get stopped(): string[] {
    return this.hosts.filter((name) => this.#host(name).state === "paused");
  }

  /** The healthy members that were declared down. See the option `countsFalseDowns`. */
  get falseDowns(): readonly FalseDown[] {
    return this.#checker.falseDowns;
  }

  /** Whether every running node sees all running nodes as up, and no other node as alive. */
  get isConverged(): boolean {
    return hasOneView(this.#population.running());
  }

  /** Whether each running node's directory lists exactly the actors of the running nodes. */
  get hasOneDirectory(): boolean {
    return hasOneDirectory(this.#population.running());
  }

  /** Advances virtual time by `ms` milliseconds, and then checks the invariants. */
  run(ms: number): void {
    refuseText("ms", ms);
    this.#engine.runTo(this.now + ms);
    this.check();
  }

  /**
   * Advances virtual time until a condition is true.
   *
   * @param condition The condition to poll.
   * @param limitMs The limit in virtual milliseconds.
   * @param everyMs The polling interval in virtual milliseconds, which is 10 by default.
   * @returns The elapsed virtual time in milliseconds.
   * @throws {SimulationError} If the condition is not met within `limitMs`.
   */
  runUntil(condition: () => boolean, limitMs: number, everyMs = 10): number {
    refuseText("everyMs", everyMs);
    const start = this.now;
    while (!condition()) {
      if (this.now - start >= limitMs) this.fail(`The condition was not met within ${limitMs} ms: ${condition}`);
      this.#engine.runTo(this.now + everyMs);
    }
    return this.now - start;
  }

  /** Kills a process. Its connections break and its port closes; with `isFast: false`, the host goes silent instead. */
  crash(host: string, options?: CrashOptions): void {
    refuseUnknown(CRASH_OPTIONS, options);
    const dead = this.#host(host);
    const isFast = options?.isFast !== false;
    this.#fault(dead, isFast ? "dies" : "is gone with its host");
    dead.state = isFast ? "closed" : "dark";
    this.#checker.looked();
    if (isFast) this.#engine.endConnections(dead, false);
  }

  /** Starts a node with a new uid, on a new host or on one whose process has ended. */
  start(host: string, options?: StartOptions): void {
    refuseUnknown({ call: "start()", names: ["id", "seeds"] }, options);
    const started = this.#boot(host, options?.id ?? host);
    this.#fault(started, "starts");
    this.#checker.looked();
    const seeds = (options?.seeds ?? [FIRST]).filter((seed) => seed !== host);
    this.#engine.join(started, seeds.map(addrOf));
    this.#engine.do(started, (core, now) => core.start(now));
  }

  /** Makes a node leave gracefully, and ends its process. */
  leave(host: string): void {
    const leaving = this.#host(host);
    this.#fault(leaving, "leaves");
    this.#engine.do(leaving, (core, now) => core.leave(now));
    leaving.state = "closed";
    this.#engine.endConnections(leaving, true);
    this.#checker.looked();
  }

  /** Pauses a process for `ms` virtual milliseconds. Its input is queued, and delivered all at once when it resumes. */
  pause(host: string, ms: number): void {
    refuseText("ms", ms);
    const paused = this.#host(host);
    const { core } = paused;
    if (paused.state !== "running") return;
    this.#fault(paused, `is stopped for ${ms} ms`);
    this.#engine.pause(paused);
    this.#engine.at(this.now + ms, () => {
      if (paused.core !== core || paused.state !== "paused") return;
      this.#trace.add(this.now, () => `${host} runs again`);
      this.#engine.resume(paused);
    });
  }

  /** Moves one host's clock forward by `ms` milliseconds, or back if `ms` is negative. */
  jumpClock(host: string, ms: number): void {
    refuseText("ms", ms);
    this.#trace.add(this.now, () => `the clock of ${host} jumps by ${ms} ms`);
    this.#host(host).jump(ms);
  }

  /** Calls `act` after `ms` virtual milliseconds, as a part of the simulation. */
  after(ms: number, act: () => void): void {
    refuseText("ms", ms);
    this.#engine.at(this.now + ms, act);
  }

  /** Changes the network conditions. With `from` and `to`, only for packets between those hosts in that direction. */
  setNetwork(options: Partial<SimulatedNetworkOptions>, from?: readonly string[], to?: readonly string[]): void {
    refuseUnknown(NETWORK_OPTIONS, options);
    this.#network.set(options, from, to);
  }

  /**
   * Drops all packets between two groups of hosts; with `isOneWay`, only from the first to the second.
   *
   * @returns A handle whose `heal()` ends the partition.
   */
  partition(from: readonly string[], to: readonly string[], options?: PartitionOptions): NetworkFault {
    refuseUnknown(PARTITION_OPTIONS, options);
    return this.#cut(from, to, options?.isOneWay ?? false, false);
  }

  /** Holds back all packets between two groups of hosts, and delivers them together when the fault is healed. */
  clog(from: readonly string[], to: readonly string[], options?: PartitionOptions): NetworkFault {
    refuseUnknown(PARTITION_OPTIONS, options);
    return this.#cut(from, to, options?.isOneWay ?? false, true);
  }

  /**
   * Simulates a firewall between two groups of hosts losing its state: packets of existing connections are silently
   * dropped, while new connections work.
   */
  forgetConnections(from: readonly string[], to: readonly string[]): void {
    this.#trace.add(this.now, () => `the connections between ${from} and ${to} are forgotten`);
    this.#network.forget(from, to);
  }

  /**
   * Simulates a firewall that drops new connections from some hosts to others. Open connections keep working.
   *
   * @returns A handle whose `heal()` removes the block.
   */
  blockConnections(from: readonly string[], to: readonly string[]): NetworkFault {
    this.#trace.add(this.now, () => `${from} cannot connect to ${to}`);
    const fault = this.#network.close(from, to);
    this.#checker.looked();
    const heal = () => {
      this.#trace.add(this.now, () => `${from} can connect to ${to} again`);
      fault.heal();
      this.#checker.looked();
    };
    return { heal };
  }

  /** Registers an actor on a host. */
  register(host: string, name: string, options?: RegisterActorOptions): void {
    refuseUnknown({ call: "register()", names: ["actorType", "group"] }, options);
    const type = options?.actorType ?? "actor";
    this.#engine.do(this.#host(host), (core, now) => core.register(name, type, options?.group ?? false, now));
  }

  /** Removes a host's actor from the directory. */
  unregister(host: string, name: string, reason = "stopped"): void {
    this.#engine.do(this.#host(host), (core, now) => core.unregister(name, reason, now));
  }

  /** A read-only view of the node on a host. */
  node(host: string): SimulatedNode {
    return this.#host(host).core;
  }

  /** A host's events since its process started, except status changes. */
  eventsOf(host: string): readonly SimulatedEvent[] {
    return this.#host(host).events;
  }

  /** Returns the total traffic that a host has sent. */
  trafficOf(host: string): Traffic {
    return this.#host(host).traffic;
  }

  /** The status of the node `id`, as seen by the host `observer`. */
  statusAt(observer: string, id: string): NodeStatus | undefined {
    return this.#host(observer).core.member(id)?.status;
  }

  /** Whether all other running nodes consider a node down, or have forgotten it. */
  isDownEverywhere(id: string): boolean {
    const others = this.#population.running().filter((host) => host.id !== id);
    return others.every(({ core }) => (core.member(id)?.status ?? "down") === "down");
  }

  /**
   * Returns detection times: for each host that has reported `status` for the node `id`, the milliseconds from that
   * node's last fault, such as a crash, to the first report.
   */
  saidAfter(id: string, status: NodeStatus): Map<string, number> {
    const faultedAt = this.#faultedAt.get(id) ?? 0;
    return new Map([...this.#checker.firstAt(id, status)].map(([observer, at]) => [observer, at - faultedAt]));
  }

  /** The most recent lines of the event log. */
  trace(): string {
    return this.#trace.text();
  }

  /**
   * Checks the invariants that are not checked after each event.
   *
   * @throws {SimulationError} If an invariant is violated.
   */
  check(): void {
    for (const { name, core, isThere } of this.#population.hosts.values()) {
      const size = isThere ? core.newsSize : 0;
      if (size > updatesMax(core.members, this.#config)) {
        this.fail(`${name} has ${size} gossip updates queued, which exceeds the limit`);
      }
    }
  }

  /** Throws a {@linkcode SimulationError} with this message, the seed and the trace. */
  fail(message: string): never {
    throw new SimulationError(message, this.#seed, this.trace());
  }

  #boot(host: string, id: string): SimulatedHost {
    const started = this.#population.start(host, id);
    this.#engine.boot(started, CLUSTER_TAG);
    this.#checker.started(started.core.self);
    return started;
  }

  #cut(from: readonly string[], to: readonly string[], isOneWay: boolean, isClogged: boolean): NetworkFault {
    const verb = isClogged ? "is clogged" : "loses all";
    this.#trace.add(this.now, () => `the network ${verb} from ${from} to ${to}${isOneWay ? "" : " and back"}`);
    const faults = [this.#network.cut(from, to, isClogged)];
    if (!isOneWay) faults.push(this.#network.cut(to, from, isClogged));
    this.#checker.looked();
    const heal = () => {
      this.#trace.add(this.now, () => `the network is healed from ${from} to ${to}`);
      for (const fault of faults) fault.heal();
      this.#checker.looked();
    };
    return { heal };
  }

  #fault({ name, id }: SimulatedHost, what: string): void {
    this.#trace.add(this.now, () => `${name} ${what}`);
    this.#faultedAt.set(id, this.now);
    this.#checker.faulted(id);
  }

  #host(name: string): SimulatedHost {
    return this.#population.host(name);
  }
}
