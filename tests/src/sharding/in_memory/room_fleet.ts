// A simulated cluster without a store, whose rooms record where they run.

import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import {
  ActorSystem,
  ask,
  type ContextOf,
  type LogRecord,
  type MessagesOf,
  MethodActor,
  type SendOptions,
} from "../../../../mod.ts";
import { Entities, type Entity, entity } from "../../../../src/durable/mod.ts";
import { recordLog } from "../../../support/recorded_log.ts";

export const KEYS: readonly string[] = [..."abcdefghijklmnopqrstuvwxyz"];

/** A sleep that a stop does not cut short, like a call to a database. */
export function sleep({ system }: { readonly system: ActorSystem }, ms: number): Promise<void> {
  return new Promise((resolve) => system.clock.schedule(ms, resolve));
}

/** Is listed in `fleet.running` until its `stopped` hook has ended. */
class Room extends MethodActor {
  readonly #fleet: Fleet;
  readonly #node: string;
  readonly key: string;
  readonly #stopMs: number;

  constructor(fleet: Fleet, { node, key, stopMs }: { node: string; key: string; stopMs: number }) {
    super();
    this.#fleet = fleet;
    this.#node = node;
    this.key = key;
    this.#stopMs = stopMs;
  }
  override started(): void {
    this.#fleet.running.set(this, this.#node);
  }
  async work({ ms }: { ms: number }, ctx: ContextOf<Room>): Promise<string> {
    if (ms > 0) await sleep(ctx, ms);
    this.#fleet.handled++;
    return this.#node;
  }
  override async stopped(ctx: ContextOf<Room>): Promise<void> {
    await sleep(ctx, this.#stopMs);
    this.#fleet.running.delete(this);
  }
}
export const Rooms: Entity<MessagesOf<Room>> = entity<Room>("room");

interface HostOptions {
  /** How long the `stopped` hook of each room takes on this node. */
  readonly stopMs?: number;
  readonly always?: readonly string[];
}

/** Nodes without a store. The first one is the seed. */
export class Fleet implements Disposable {
  readonly sim: Simulation = new Simulation({ seed: 1 });
  /** The node of each room that has started and not ended. */
  readonly running: Map<Room, string> = new Map();
  handled = 0;
  readonly #log = recordLog();
  readonly #joined: Map<string, Entities> = new Map();
  #seed: string | undefined;

  /** Starts a node that hosts nothing. */
  join(name: string): Promise<Entities> {
    return this.sim.start(name, async (process) => {
      const node = new ClusterNode(name, process.addr, process);
      await node.join([this.#seed ??= process.addr]);
      const entities = await Entities.open(new ActorSystem(process), { node });
      this.#joined.set(name, entities);
      return entities;
    });
  }

  /** Hosts the rooms on a node, which is started if necessary. */
  async host(node: string, { stopMs = 0, always = [] }: HostOptions = {}): Promise<Entities> {
    const entities = this.#joined.get(node) ?? await this.join(node);
    entities.hostInMemory(Rooms, (key) => new Room(this, { node, key, stopMs }), { always });
    return entities;
  }

  /** The keys of the running rooms, on one node or on all. A key with two actors is listed twice. */
  keys(node?: string): string[] {
    return [...this.running].filter(([, at]) => at === (node ?? at)).map(([{ key }]) => key).sort();
  }

  /** The messages that all nodes have logged with a code. */
  logged(code: LogRecord["code"]): string[] {
    return this.#log.records.filter((record) => record.code === code).map(({ message }) => message);
  }

  [Symbol.dispose](): void {
    for (const host of this.sim.running) this.sim.crash(host);
    this.#log[Symbol.dispose]();
  }
}

/** Asks each room, and returns the nodes that have answered. */
export function askAll(from: Entities, { ms = 0, ...options }: SendOptions & { ms?: number } = {}): Promise<string[]> {
  return Promise.all(KEYS.map((key) => ask(from.at(Rooms, key)).work({ ms }, options)));
}
