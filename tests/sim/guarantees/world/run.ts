/**
 * One process of a simulated host: what it runs, how it starts, and how it shuts down.
 * @module
 */

import { ActorSystem, type Clock, type UnobservedFailure } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { Entities, type Store } from "@cinema/cinema/durable";
import { RemoteClient, RemoteServer } from "@cinema/cinema/remote";
import type { SimulatedProcess } from "@cinema/cinema/testing";
import { NODE_OPTIONS } from "../../../../cluster/node/known_options.ts";
import { Dice } from "../runner/dice.ts";
import type { History } from "../runner/history.ts";
import { type CountingClock, countingClock } from "./counting_clock.ts";
import type { Departure } from "./faults.ts";
import { type FleetSetup, STORE_EPOCH } from "./setup.ts";
import { StoreLink } from "./store.ts";
import { type Tap, tapped } from "./taps.ts";

/** What a checker adds to each process. */
export interface Workload {
  /** Called before the node joins. */
  started?(run: Run): void;
  opened?(entities: Entities, run: Run): void;
  connected?(client: RemoteClient, run: Run): void;
  /** The first stage of a shutdown. */
  closing?(run: Run): unknown;
  /** Called several times a second while faults happen and heal. If it throws, the history ends. */
  look?(): void;
}

/** What all processes of a fleet share. */
export interface Surroundings {
  readonly setup: FleetSetup;
  readonly history: History;
  readonly workload: Workload;
  readonly store: Store;
}

const DAY_MS = 86_400_000;

/** How fast a drifting clock can run. */
export const CLOCK_SPEEDS: readonly number[] = [1, 1, 1, 0.8, 1.25];

/** One process of a host, from its start to its exit. */
export class Run {
  readonly host: string;
  /** The host, and the number of this process on it. */
  readonly name: string;
  /** The version of its code. */
  readonly release: number;
  readonly process: SimulatedProcess;
  readonly dice: Dice;
  readonly options: SimulatedProcess & { readonly clock: CountingClock };
  readonly system: ActorSystem;
  readonly node: ClusterNode;
  readonly cluster: ClusterClient;
  readonly storeLink: StoreLink;
  readonly taps: Set<Tap> = new Set();
  readonly clients: Map<string, RemoteClient> = new Map();
  readonly leaving: AbortController = new AbortController();
  /** Resolves when the process has ended, with whether its peers can notice that. */
  readonly ended: PromiseWithResolvers<boolean> = Promise.withResolvers();
  server: RemoteServer | undefined;
  entities: Entities | undefined;
  /** Gets what no reader of events has got. */
  reported: (failure: UnobservedFailure) => void = () => {};
  state: "starting" | "up" | "leaving" | "left" | "killed" = "starting";
  /** The stage that its shutdown has reached, and `"done"` after the last one. */
  stage = "none";
  leavesAt: number = Number.POSITIVE_INFINITY;
  endedAt: number = Number.POSITIVE_INFINITY;
  readonly #surroundings: Surroundings;

  constructor(process: SimulatedProcess, { count, release }: { count: number; release: number }, around: Surroundings) {
    this.host = process.host;
    this.name = `${process.host}${count}`;
    this.release = release;
    this.process = process;
    this.#surroundings = around;
    this.dice = new Dice(Math.floor(process.random.next() * 2 ** 30));
    this.storeLink = new StoreLink(process, this.dice);
    const clock = countingClock(skewed(process.clock, this.dice, around.setup));
    const transport = tapped(process.transport, process.clock, this.taps);
    const { limits = {} } = around.setup;
    const own = { ...process, clock, transport };
    this.options = { ...limits, ...own };
    const onUnobservedFailure = (failure: UnobservedFailure) => this.reported(failure);
    this.system = new ActorSystem({ ...only(limits, ["askTimeout"]), ...own, onUnobservedFailure });
    this.node = new ClusterNode(process.host, process.addr, { ...only(limits, NODE_OPTIONS.names), ...own });
    this.cluster = new ClusterClient(this.node);
  }

  /** What the process still holds. After a shutdown, that must be nothing. */
  get leftovers(): string[] {
    return [
      ...this.system.actors.map(({ id }) => `the actor ${id}`),
      ...[...this.options.clock.pending].map(({ delayMs }) => `a timer of ${Math.round(delayMs)} ms`),
      ...[...this.taps].map(({ remote }) => `a connection with ${remote.hostname}:${remote.port}`),
    ];
  }

  /** Waits with a timer that does not count as one of the library. It fires only while the process runs. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.process.clock.schedule(ms, resolve));
  }

  /** Starts what the setup asks for, with `hosts` as the default seeds and the servers to connect to. */
  async boot(hosts: readonly string[]): Promise<void> {
    const { setup, workload, store } = this.#surroundings;
    if (setup.hasServers) this.server = await RemoteServer.bind(`${this.host}:8000`, this.options);
    workload.started?.(this);
    for (const host of setup.hasServers ? hosts : []) if (host !== this.host) this.#connect(host);
    const seeds = (setup.seeds ?? hosts).map((host) => `${host}:7000`);
    await this.#retry("join", () => this.node.join(seeds, { firstAfter: setup.firstAfterMs }));
    if (setup.entities !== "none") {
      const options = {
        ...setup.entities !== "alone" && { node: this.node },
        ...setup.entities !== "without store" && { store: this.storeLink.reach(store) },
      };
      this.entities = await this.#retry("open", () => Entities.open(this.system, options));
      workload.opened?.(this.entities!, this);
    }
    this.state = "up";
  }

  /** Shuts down in the order that the manual gives. */
  async shutDown({ drainsFirst, timeout }: Departure): Promise<void> {
    const { history, workload } = this.#surroundings;
    const stages: Record<string, () => unknown> = {
      "the workload": () => workload.closing?.(this),
      "entities.close": () => this.entities?.close({ timeout }),
      "the drain": () => drainsFirst && this.system.shutdown({ drain: true }),
      "node.leave": () => Promise.all([this.node.leave({ timeout }), this.server?.shutdown({ timeout })]),
      "client.close": () => Promise.all([...this.clients.values()].map((client) => client.close({ timeout }))),
      "system.shutdown": () => this.system.shutdown(),
    };
    this.leaving.abort();
    for (const [stage, close] of Object.entries(stages)) {
      this.stage = stage;
      await close();
      history.note(this.name, `has finished ${stage}`);
      if (stage === "entities.close" && this.entities !== undefined) history.called("Entities.close");
    }
    this.stage = "done";
  }

  async #connect(host: string): Promise<void> {
    const options = { ...this.options, signal: this.leaving.signal };
    const client = await this.#retry("connect", () => RemoteClient.connect(`${host}:8000`, options));
    if (client === undefined) return;
    this.clients.set(host, client);
    this.#surroundings.workload.connected?.(client, this);
  }

  async #retry<T>(what: string, attempt: () => Promise<T>): Promise<T | undefined> {
    while (!this.leaving.signal.aborted) {
      try {
        return await attempt();
      } catch (error) {
        this.#surroundings.history.note(this.name, `cannot ${what}: ${error}`);
        await this.sleep(1_000);
      }
    }
    return undefined;
  }
}

/** The limits that a constructor takes, which refuses all others. */
function only(limits: object, names: readonly string[]): object {
  return Object.fromEntries(Object.entries(limits).filter(([name]) => names.includes(name)));
}

function skewed(clock: Clock, dice: Dice, { clocks = "equal", entities }: FleetSetup): Clock {
  // Without a cluster, the process's clock gives the store's time.
  if (entities === "alone") return { ...clock, now: () => STORE_EPOCH + clock.now() };
  if (clocks === "equal") return clock;
  const offset = dice.below(DAY_MS);
  const speed = clocks === "drifting" ? dice.pick(CLOCK_SPEEDS) : 1;
  // Without this margin, rounding can fire a timer just before the clock shows its time.
  const marginMs = speed === 1 ? 0 : 1e-6;
  return {
    ...clock,
    now: () => offset + speed * clock.now(),
    schedule: (ms, callback) => clock.schedule(ms / speed + marginMs, callback),
  };
}
