/**
 * Whole programs on several hosts, in one process and in virtual time.
 * @module
 */

import { type Store, StoreError } from "../../entities/spi.ts";
import { checkNumber, type Clock, type Random, refuseText, refuseUnknown } from "../../actor/spi.ts";
import { distantStore, SeededRandom } from "../spi.ts";
import type { Transport } from "../../../remote/transport/transport.ts";
import { CALM_NETWORK, type NetworkFault, SimulatedNetwork } from "./network.ts";
import type { CrashOptions, PartitionOptions } from "./options.ts";
import { Process, SimulatedTime } from "./process.ts";
import { SimulationError, Trace } from "./trace.ts";
import { Wires } from "./wires.ts";
import { CRASH_OPTIONS, PARTITION_OPTIONS } from "./known_options.ts";

/** Options for a {@linkcode Simulation}. */
export interface SimulationOptions {
  /**
   * The seed of all random choices.
   *
   * If you give the nodes a cluster key (the option `key`), two runs can differ even with the same seed.
   *
   * @default {1}
   */
  readonly seed?: number;
  /**
   * The minimum and maximum one-way delay between two hosts, in milliseconds.
   *
   * @default {[0.2, 1]}
   */
  readonly delayMs?: readonly [min: number, max: number];
}

/**
 * The clock, randomness and network of a program in a {@linkcode Simulation}. Pass it directly as the options of an
 * `ActorSystem` or a `ClusterNode`.
 */
export interface SimulatedProcess {
  /** The host name that other processes connect to. */
  readonly host: string;
  /** An address for a node of a cluster: port 7000 of the host. */
  readonly addr: string;
  /** The virtual clock. Its timers do not fire while the process is paused. */
  readonly clock: Clock;
  /** The seeded source of randomness. */
  readonly random: Random;
  /** The network. */
  readonly transport: Transport;
  /**
   * Wraps a store so that calls go over the simulated network to `host` (`"store"` by default). As with a real
   * database, calls in flight when the process dies may still take effect.
   *
   * @param store The store that the processes share, such as a `MemoryStore`.
   * @param host The store's host name, for use in partitions.
   * @returns A store to pass to `Entities.open`.
   */
  reach(store: Store, host?: string): Store;
}

/** How long a store has to answer before it counts as unreachable. */
const STORE_TIMEOUT_MS = 5_000;

/**
 * A deterministic simulation of a distributed system. It runs unmodified programs, with their nodes, actors, entities
 * and stores, on several simulated hosts. Time is virtual and all randomness comes from a seed. The test can crash,
 * pause and partition hosts, slow their links, and keep them busy. Programs must not wait for real sockets, files or
 * platform timers.
 *
 * {@linkcode ClusterSimulator} is much faster for large clusters, but simulates only membership and the directory.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
 * import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
 * import { protocol } from "@cinema/cinema/remote";
 * import { type SimulatedProcess, Simulation } from "@cinema/cinema/testing";
 * import { assertEquals } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 * const GreeterProtocol = protocol(Greeter, ["greet"]);
 *
 * // The program: what each host runs.
 * async function serve(process: SimulatedProcess): Promise<ClusterNode> {
 *   const system = new ActorSystem(process);
 *   const node = new ClusterNode(process.host, process.addr, process);
 *   node.register("greeter", system.spawn(() => new Greeter()), GreeterProtocol, { group: true });
 *   await node.join(["one:7000"]);
 *   return node;
 * }
 *
 * const sim = new Simulation({ seed: 7 });
 * const one = await sim.start("one", serve);
 * await sim.start("two", serve);
 * sim.crash("two");
 * await sim.until(() => one.members.some(({ status }) => status === "down"), 1_000);
 * const greeter = new ClusterClient(one).remoteAddr("greeter", GreeterProtocol);
 * assertEquals(await sim.run(ask(greeter).greet()), "Hello!");
 * ```
 */
export class Simulation {
  readonly #seed: number;
  readonly #random: SeededRandom;
  readonly #time: SimulatedTime = new SimulatedTime();
  readonly #network: SimulatedNetwork;
  readonly #processes: Map<string, Process> = new Map();
  readonly #wires: Wires;
  readonly #trace: Trace = new Trace(1_000);
  // Store calls and replies held back by a partition.
  #held: (() => void)[] = [];

  /** Creates a simulation without processes. */
  constructor(options?: SimulationOptions) {
    refuseUnknown({ call: "new Simulation()", names: ["seed", "delayMs"] }, options);
    const { seed = 1, delayMs = CALM_NETWORK.delayMs } = options ?? {};
    this.#seed = seed;
    this.#random = new SeededRandom(seed);
    const now = () => this.now;
    this.#network = new SimulatedNetwork(this.#random, now, { ...CALM_NETWORK, delayMs });
    this.#wires = new Wires(this.#time, this.#network, () => this.#processes);
  }

  /** The virtual time, in milliseconds. */
  get now(): number {
    return this.#time.now;
  }

  /** The hosts whose process runs. */
  get running(): string[] {
    return [...this.#processes.values()].filter(({ state }) => state === "running").map(({ host }) => host);
  }

  /**
   * Starts a process, and advances virtual time until its program returns.
   *
   * @param host The name of a new host, or of one whose process has ended.
   * @param program Sets up the process. It must not await the simulation's own methods.
   * @param limitMs The limit in virtual milliseconds, which is 60,000 by default.
   * @returns The program's result, such as a node that has joined.
   * @throws {TypeError} If the host already has a process.
   * @throws {SimulationError} If the program does not return within `limitMs`.
   */
  async start<T>(host: string, program: (process: SimulatedProcess) => T | Promise<T>, limitMs = 60_000): Promise<T> {
    const known = this.#processes.get(host);
    if (known !== undefined && !known.isOver) {
      throw new TypeError(`Cannot start a process on "${host}": one is already running there`);
    }
    const random = new SeededRandom(Math.floor(this.#random.next() * 2 ** 32));
    const process = new Process(host, this.#time, random);
    this.#processes.set(host, process);
    this.#note(`${host} starts`);
    const simulated: SimulatedProcess = {
      host,
      addr: `${host}:7000`,
      clock: process.clock,
      random,
      transport: this.#wires.of(process),
      reach: (store, at = "store") =>
        distantStore(store, (call, mayBeLate = false) => this.#call(process, at, call, mayBeLate)),
    };
    // An import takes real time, so one in the middle of a run would keep a seed from repeating.
    const loading = this.#time.loadLibrary();
    if (loading !== undefined) await loading;
    return await this.run(Promise.resolve(program(simulated)), limitMs);
  }

  /** Advances virtual time by `ms` milliseconds. */
  async advance(ms: number): Promise<void> {
    refuseText("ms", ms);
    const end = this.now + ms;
    await this.#time.settle();
    while (await this.#time.step(end));
  }

  /**
   * Advances time until a promise settles, and returns its result.
   *
   * @param work A promise that needs virtual time to pass, such as a call to another host.
   * @param limitMs The limit in virtual milliseconds, which is 60,000 by default.
   * @throws {SimulationError} If the promise does not settle within `limitMs`.
   */
  async run<T>(work: Promise<T>, limitMs = 60_000): Promise<T> {
    let isOver = false;
    const over = () => void (isOver = true);
    work.then(over, over);
    await this.until(() => isOver, limitMs);
    return await work;
  }

  /**
   * Advances virtual time until a condition is true.
   *
   * @param holds The condition, which is checked after each event.
   * @param limitMs The limit in virtual milliseconds, which is 60,000 by default.
   * @returns The elapsed virtual time in milliseconds.
   * @throws {SimulationError} If the condition is not met within `limitMs`.
   */
  async until(holds: () => boolean, limitMs = 60_000): Promise<number> {
    refuseText("limitMs", limitMs);
    const start = this.now;
    await this.#time.settle();
    while (!holds()) {
      const isMoving = await this.#time.step(start + limitMs);
      if (!isMoving && !holds()) this.fail(`The condition was not met within ${limitMs} ms: ${holds}`);
    }
    return this.now - start;
  }

  /** Kills a process. Its connections break and its port closes; with `isFast: false`, the host goes silent instead. */
  crash(host: string, options?: CrashOptions): void {
    refuseUnknown(CRASH_OPTIONS, options);
    const isFast = options?.isFast ?? true;
    const process = this.#process(host);
    if (process.isOver) return;
    this.#note(`${host} ${isFast ? "dies" : "is gone with its host"}`);
    process.end(isFast ? "closed" : "dark");
    this.#wires.ended(process);
  }

  /** Pauses a process for `ms` virtual milliseconds. Its input is queued, and delivered all at once when it resumes. */
  pause(host: string, ms: number): void {
    const process = this.#process(host);
    if (process.state !== "running") return;
    this.#note(`${host} is stopped for ${ms} ms`);
    process.state = "paused";
    this.#time.after(ms, () => {
      this.#note(`${host} runs again`);
      process.resume();
    });
  }

  /**
   * Cuts the network between two groups of hosts; with `isOneWay`, only from the first to the second. Data in transit
   * is held back until the fault is healed. A group may include the host of a store.
   *
   * @returns A handle whose `heal()` ends the partition.
   */
  partition(from: readonly string[], to: readonly string[], options?: PartitionOptions): NetworkFault {
    refuseUnknown(PARTITION_OPTIONS, options);
    const isOneWay = options?.isOneWay ?? false;
    this.#note(`nothing passes from ${from} to ${to}${isOneWay ? "" : ", nor back"}`);
    const faults = [this.#network.cut(from, to, false)];
    if (!isOneWay) faults.push(this.#network.cut(to, from, false));
    return this.#healing(`the network is healed between ${from} and ${to}`, faults);
  }

  /**
   * Simulates a firewall between two groups of hosts losing its state: packets of existing connections are silently
   * dropped, while new connections work.
   */
  forgetConnections(from: readonly string[], to: readonly string[]): void {
    this.#note(`the connections between ${from} and ${to} are forgotten`);
    this.#network.forget(from, to);
  }

  /**
   * Simulates a firewall that drops new connections from some hosts to others. Open connections keep working.
   *
   * @returns A handle whose `heal()` removes the block.
   */
  blockConnections(from: readonly string[], to: readonly string[]): NetworkFault {
    this.#note(`${from} cannot connect to ${to}`);
    return this.#healing(`${from} can connect to ${to} again`, [this.#network.close(from, to)]);
  }

  /** Changes the network delay. With `from` and `to`, only between those hosts in that direction. */
  setDelay(delayMs: readonly [min: number, max: number], from?: readonly string[], to?: readonly string[]): void {
    this.#network.set({ delayMs }, from, to);
  }

  /**
   * Limits the bandwidth from each host to each other one, which is unlimited at first. The connections between two
   * hosts share it equally, and each direction has its own. Calls to a store are not limited.
   *
   * @param bitsPerSecond The bandwidth, or `Infinity` for no limit.
   * @param from With `to`, changes only the links from these hosts. Without both, the call changes all links.
   * @param to The hosts that those links lead to.
   * @throws {RangeError} If `bitsPerSecond` is not a number > 0.
   *
   * @example
   * ```ts
   * import { Simulation } from "@cinema/cinema/testing";
   *
   * const sim = new Simulation();
   * sim.setBandwidth(100e6);
   * sim.setBandwidth(2e6, ["branch"], ["office"]); // an upload of 1 MB takes 4 s
   * ```
   */
  setBandwidth(bitsPerSecond: number, from?: readonly string[], to?: readonly string[]): void {
    checkNumber("bitsPerSecond", bitsPerSecond, { above: 0, orInfinity: true });
    this.#network.bandwidth.set(bitsPerSecond, from, to);
  }

  /**
   * Stands in for synchronous work that blocks the event loop of a process. Call it where the work would be, such as in
   * a handler. It returns immediately, with the clock of the process `ms` ahead. What the process sends afterwards
   * leaves that much later, and its timers and input wait until then.
   *
   * @param host The host of the process.
   * @param ms The duration of the work, in virtual milliseconds.
   * @throws {TypeError} If the simulation has no such host.
   * @throws {RangeError} If `ms` is not a finite number >= 0.
   *
   * @example
   * ```ts
   * import { Simulation } from "@cinema/cinema/testing";
   * import { assertEquals } from "@std/assert";
   *
   * const sim = new Simulation();
   * await sim.start("worker", ({ host, clock }) => {
   *   sim.compute(host, 300);
   *   assertEquals(clock.now(), 300);
   * });
   * ```
   */
  compute(host: string, ms: number): void {
    this.#process(host).compute(checkNumber("ms", ms));
  }

  /** Returns the log of starts and injected faults, with virtual timestamps. */
  trace(): string {
    return this.#trace.text();
  }

  /** Throws a {@linkcode SimulationError} with this message, the seed and the trace. */
  fail(message: string): never {
    throw new SimulationError(message, this.#seed, this.trace());
  }

  #healing(what: string, faults: readonly NetworkFault[]): NetworkFault {
    let isHealed = false;
    const heal = () => {
      if (isHealed) return;
      isHealed = true;
      this.#note(what);
      for (const fault of faults) fault.heal();
      this.#wires.changed();
      for (const retry of this.#held.splice(0)) retry();
    };
    return { heal };
  }

  /** Simulates a request and its reply to a host without a process, such as that of a store. */
  #call<T>(process: Process, host: string, call: () => Promise<T>, mayBeLate: boolean): Promise<T> {
    return new Promise((resolve, reject) => {
      let isOver = false;
      const settle = (act: () => void) => {
        if (isOver) return;
        isOver = true;
        timer.cancel();
        process.do(act);
      };
      const text = `Cannot reach ${host}: there was no answer within ${STORE_TIMEOUT_MS} ms`;
      const timer = process.after(
        STORE_TIMEOUT_MS,
        () => settle(() => reject(new StoreError("unreachable", text))),
      );
      const answer = (act: () => void) => this.#carry(host, process.host, () => settle(act));
      const arrive = () => {
        if (isOver && !mayBeLate) return;
        call().then((value) => answer(() => resolve(value)), (error) => answer(() => reject(error)));
      };
      // Code that has crashed its own process runs on to its next wait, but must not reach the store.
      if (!process.isOver) process.output(() => this.#carry(process.host, host, arrive));
    });
  }

  /** Calls `arrive` after the network delay, or once the network heals if it is cut. */
  #carry(from: string, to: string, arrive: () => void): void {
    const attempt = () => {
      if (this.#network.isOpen(from, to)) arrive();
      else this.#held.push(attempt);
    };
    this.#time.after(this.#network.delay(from, to), attempt);
  }

  #process(host: string): Process {
    const process = this.#processes.get(host);
    if (process === undefined) throw new TypeError(`Cannot find the host "${host}" in the simulation`);
    return process;
  }

  #note(what: string): void {
    this.#trace.add(this.now, () => what);
  }
}
