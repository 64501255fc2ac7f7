/**
 * Simulated processes for tests of a stop, whose actors run the functions that a test gives them.
 * @module
 */

import { ActorSystem, type AddrOf, type ContextOf, type LogRecord, type MessagesOf, MethodActor } from "../../mod.ts";
import { ClusterNode } from "../../cluster/mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  type Entity,
  entity,
  MemoryStore,
} from "../../src/durable/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { recordLog } from "./recorded_log.ts";

/** A message that names a function, because a message by key cannot carry one. */
export interface Job {
  readonly job: number;
}

/** What a job gets: the host that runs it, and the context of an actor in memory. */
type Script = (host: Host, ctx: ContextOf<Runner>) => unknown;

/** An ordinary actor or an actor by key, without a hook. */
export class Runner extends MethodActor {
  readonly #host: Host;
  #count = 0;

  constructor(host: Host) {
    super();
    this.#host = host;
  }

  run({ job }: Job, ctx: ContextOf<Runner>): unknown {
    return this.#host.scripts[job]!(this.#host, ctx);
  }

  next(): number {
    return ++this.#count;
  }
}

/** A durable actor. */
export class Ledger extends DurableMethodActor<{ count: number }> {
  readonly #host: Host;

  constructor(host: Host) {
    super({ count: 0 });
    this.#host = host;
  }

  async run({ job }: Job): Promise<void> {
    await this.#host.scripts[job]!(this.#host, undefined as never);
    this.state.count++;
  }

  /** Runs a job again and again, from a stored timer. */
  async poll({ job }: Job, ctx: DurableContextOf<Ledger>): Promise<void> {
    await this.run({ job });
    ctx.runLater(0, { type: "poll", job });
  }

  add({ count }: { count: number }): number {
    this.state.count += count;
    return this.state.count;
  }
}

export const Runners: Entity<MessagesOf<Runner>> = entity<Runner>("runner");
export const Ledgers: Entity<MessagesOf<Ledger>> = entity<Ledger>("ledger");

/** One process. */
export class Host {
  readonly system: ActorSystem;
  readonly entities: Entities;
  readonly scripts: readonly Script[];

  constructor(entities: Entities, scripts: readonly Script[]) {
    this.system = entities.system;
    this.entities = entities;
    this.scripts = scripts;
  }

  /** A wait that a stop does not cut short. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.system.clock.schedule(ms, resolve));
  }

  /** Makes an actor, which has a `stopped` hook only if one is given. */
  make(stopped?: () => unknown): Runner {
    return Object.assign(new Runner(this), stopped && { stopped });
  }

  spawn(stopped?: () => unknown): AddrOf<Runner> {
    return this.system.spawn(() => this.make(stopped));
  }
}

interface HostOptions {
  /** Whether it joins the cluster of the first such host. */
  readonly isNode?: boolean;
  /** Whether it has the store, and hosts `Ledgers`. */
  readonly hasStore?: boolean;
  /** If false, the test chooses its kinds. */
  readonly hostsKinds?: boolean;
  /** The hook of its `Runners`. */
  readonly stopped?: (host: Host) => unknown;
}

/** A simulation with a store. It records the log until it is disposed of. */
export class Hosts implements Disposable {
  readonly sim: Simulation = new Simulation({ seed: 1 });
  readonly #store = new MemoryStore();
  readonly #scripts: Script[] = [];
  readonly #log = recordLog();
  #seed: string | undefined;

  get log(): readonly LogRecord[] {
    return this.#log.records;
  }

  /** Starts a process that hosts `Runners`. */
  start(
    name: string,
    { isNode = false, hasStore = true, hostsKinds = true, stopped }: HostOptions = {},
  ): Promise<Host> {
    return this.sim.start(name, async (process) => {
      const node = isNode ? new ClusterNode(name, process.addr, process) : undefined;
      await node?.join([this.#seed ??= process.addr]);
      const options = { node, ...hasStore && { store: process.reach(this.#store) } };
      const host = new Host(await Entities.open(new ActorSystem(process), options), this.#scripts);
      if (!hostsKinds) return host;
      host.entities.hostInMemory(Runners, () => host.make(stopped && (() => stopped(host))));
      if (hasStore) host.entities.host(Ledgers, () => new Ledger(host));
      return host;
    });
  }

  /** Starts nodes, and lets them learn of each other. */
  async startNodes(names: readonly string[], options: HostOptions = {}): Promise<Host[]> {
    const hosts = [];
    for (const name of names) hosts.push(await this.start(name, { ...options, isNode: true }));
    await this.sim.advance(3_000);
    return hosts;
  }

  job(script: Script): Job {
    return { job: this.#scripts.push(script) - 1 };
  }

  /** Runs a stop that has just begun, and returns its virtual time. */
  async durationOf(stop: Promise<unknown>): Promise<number> {
    const beganAt = this.sim.now;
    return Math.round(await this.sim.run(stop.then(() => this.sim.now), 200_000) - beganAt);
  }

  [Symbol.dispose](): void {
    this.#log[Symbol.dispose]();
  }
}
