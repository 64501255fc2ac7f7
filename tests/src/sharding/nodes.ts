// Several nodes in one test, which share a store and the virtual time.

import { ActorSystem, type Clock } from "../../../mod.ts";
import { type DurableEvent, Entities, type Store } from "../../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";
import { FaultyLink, type Link } from "./faulty_shared_store.ts";
import { Network } from "./network.ts";
import { sharedStoreOf } from "../durable/engines.ts";

/** Simulated nodes that share a store and a virtual clock. Disposal shuts them down. */
export class Nodes implements AsyncDisposable {
  readonly clock: ManualClock;
  readonly network: Network;
  readonly store: Store | undefined;
  /** The events of each node, by id. */
  readonly events: Map<string, DurableEvent[]> = new Map();
  /** The errors that nobody has observed, of all nodes. */
  readonly failures: unknown[] = [];
  readonly #systems: ActorSystem[] = [];
  readonly #links: Map<string, FaultyLink> = new Map();

  /** Pass `null` to run without a store. */
  constructor(store: Store | null | undefined = new AuditedStore(), clock: ManualClock = new ManualClock(1_000)) {
    this.clock = clock;
    this.network = new Network(clock, new SeededRandom(1));
    this.store = store ?? undefined;
  }

  /** Starts a node, and calls `host` to register its kinds. */
  async start(
    id: string,
    host: (entities: Entities, id: string) => void,
    clock: Clock = this.clock,
  ): Promise<Entities> {
    const system = new ActorSystem({
      clock,
      onUnobservedFailure: ({ error }) => void this.failures.push(error),
    });
    this.#systems.push(system);
    const entities = await this.run(Entities.open(system, { store: this.#linkOf(id), node: this.network.node(id) }));
    this.events.set(id, []);
    this.#record(entities, this.events.get(id)!);
    host(entities, id);
    return entities;
  }

  /** The fault settings of a node's connection to the store. */
  link(id: string): Link {
    return this.#links.get(id)!.link;
  }

  /** Cuts a killed node off from the store permanently. */
  stop(id: string): void {
    this.link(id).isDead = true;
  }

  /** Moves the time until a promise has settled, and gives its result. */
  async run<T>(promise: Promise<T>, maxMs = 60_000): Promise<T> {
    let isOver = false;
    const end = () => void (isOver = true);
    promise.then(end, end);
    await this.clock.settle();
    for (let ms = 0; !isOver; ms++) {
      if (ms > maxMs) throw new Error(`It is not over after ${maxMs} ms`);
      await this.clock.advance(1);
    }
    return await promise;
  }

  #linkOf(id: string): Store | undefined {
    if (this.store === undefined) return undefined;
    const link = new FaultyLink(sharedStoreOf(this.store, this.clock), this.clock, new SeededRandom(7));
    this.#links.set(id, link);
    return link;
  }

  async #record(entities: Entities, events: DurableEvent[]): Promise<void> {
    for await (const event of entities.events) {
      if (event.kind !== "missed" && event.kind !== "committed") events.push(event);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ends = Promise.all(this.#systems.map((system) => system.shutdown()));
    await this.clock.advance(20_000);
    await ends;
  }
}
