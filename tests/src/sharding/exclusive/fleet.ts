// Simulated nodes that host lists by key, and record the life of each actor.

import { ClusterNode, type ClusterNodeOptions } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, ask, type ContextOf, type MessagesOf, MethodActor } from "../../../../mod.ts";
import { Entities, type Entity, entity, type InMemoryOptions, MemoryStore } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";

export const KEYS: readonly string[] = [..."abcdefghijkl"];

/** What is known of one instance, from its factory to the end of its `stopped` hook. */
export interface Life {
  readonly key: string;
  readonly node: string;
  readonly items: string[];
  stopReason?: string | undefined;
  hasEnded: boolean;
}

export interface HostOptions extends InMemoryOptions<MessagesOf<List>, List, string[]> {
  /** How long the `stopped` hook takes. */
  readonly stopMs?: number;
  readonly onStart?: (life: Life) => void;
}

/** A sleep that a stop does not cut short, like a call to a database. */
async function work({ system }: { readonly system: ActorSystem }, ms = 0): Promise<void> {
  if (ms > 0) await new Promise<void>((resolve) => system.clock.schedule(ms, resolve));
}

export class List extends MethodActor {
  readonly life: Life;
  readonly #options: Pick<HostOptions, "stopMs" | "onStart">;

  constructor(life: Life, options: Pick<HostOptions, "stopMs" | "onStart">) {
    super();
    this.life = life;
    this.#options = options;
  }
  override started(): void {
    this.#options.onStart?.(this.life);
  }
  async add({ item, ms }: { item: string; ms?: number }, ctx: ContextOf<List>): Promise<void> {
    await work(ctx, ms);
    this.life.items.push(item);
  }
  read(): string {
    return this.life.items.join();
  }
  quit(_: object, ctx: ContextOf<List>): void {
    ctx.stop();
  }
  fail(): void {
    throw new Error("This failure is intended");
  }
  override async stopped(ctx: ContextOf<List>): Promise<void> {
    this.life.stopReason = ctx.stopReason;
    await work(ctx, this.#options.stopMs);
    this.life.hasEnded = true;
  }
}
export const Lists: Entity<MessagesOf<List>> = entity<List>("list");

export const HANDOVER: HostOptions = { handover: ({ life }) => life.items };

export interface Member {
  readonly node: ClusterNode;
  readonly system: ActorSystem;
  readonly entities: Entities;
}

export class Fleet implements Disposable {
  readonly sim: Simulation = new Simulation({ seed: 1 });
  readonly lives: Life[] = [];
  /** The keys that got an instance while another one had not ended. */
  readonly overlaps: string[] = [];
  readonly store: MemoryStore | undefined;
  readonly #latest: Map<string, Life> = new Map();
  readonly #log = recordLog();

  constructor(store?: MemoryStore) {
    this.store = store;
  }

  get running(): Life[] {
    return this.lives.filter(({ hasEnded }) => !hasEnded);
  }

  /** Starts a node, which hosts the lists if it has `options`. */
  start(name: string, options?: HostOptions, nodeOptions?: ClusterNodeOptions): Promise<Member> {
    const seeds = this.sim.running.map((host) => `${host}:7000`);
    return this.sim.start(name, async (process) => {
      const node = new ClusterNode(name, process.addr, { ...process, ...nodeOptions });
      await node.join(seeds);
      const system = new ActorSystem(process);
      const entities = await Entities.open(system, { node, ...this.store && { store: process.reach(this.store) } });
      if (options !== undefined) this.host({ node, system, entities }, options);
      return { node, system, entities };
    });
  }

  host({ node, entities }: Member, { stopMs = 0, onStart = () => {}, ...options }: HostOptions): void {
    entities.hostInMemory(Lists, (key: string, items: string[] = []) => {
      const life = { key, node: node.id, items, hasEnded: false };
      if (this.#latest.get(key)?.hasEnded === false) this.overlaps.push(key);
      this.#latest.set(key, life);
      this.lives.push(life);
      return new List(life, { stopMs, onStart });
    }, options);
  }

  async add({ entities }: Member, item: string, keys: readonly string[] = KEYS): Promise<void> {
    await this.sim.run(Promise.all(keys.map((key) => ask(entities.at(Lists, key)).add({ item }))));
  }

  /** Returns the distinct contents of the lists. */
  async read({ entities }: Member, keys: readonly string[] = KEYS): Promise<string[]> {
    return [...new Set(await this.sim.run(Promise.all(keys.map((key) => ask(entities.at(Lists, key)).read()))))].sort();
  }

  /** Closes a member in the order that the manual advises, and ends its process. */
  async stop({ node, entities }: Member): Promise<void> {
    await this.sim.run(entities.close({ timeout: 120_000 }).then(() => node.leave()));
    this.sim.crash(node.id);
  }

  /** The messages that were logged with a code, as lines. */
  logged(code: string): string {
    return this.#log.records.filter((record) => record.code === code).map(({ message }) => message).join("\n");
  }

  [Symbol.dispose](): void {
    this.#log[Symbol.dispose]();
  }
}

type FleetTest = (fleet: Fleet) => Promise<void>;

export function testWithoutStore(name: string, run: FleetTest): void {
  test(`${name}, without a store`, async () => {
    using fleet = new Fleet();
    await run(fleet);
  });
}

export function testWithStore(name: string, run: FleetTest, shards = 4): void {
  test(`${name}, with a store`, async () => {
    using fleet = new Fleet(new MemoryStore({ shards }));
    await run(fleet);
  });
}

export function testBoth(name: string, run: FleetTest): void {
  testWithoutStore(name, run);
  testWithStore(name, run);
}
