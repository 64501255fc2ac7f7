/**
 * Runs all actors in this process, which has exclusive use of the store.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import { virtualTimes } from "../../base/waiting/virtual_time.ts";
import type { RunStore } from "../../store/runs.ts";
import type { Claim, CodeVersionStore, ExclusiveStore, ProjectionStore } from "../../store/store.ts";
import type { KeyRange } from "../../keyed/key_range.ts";
import { storeTime } from "../../store/store_time.ts";
import { entityIdOf, kindOf } from "../../keyed/entity_id.ts";
import type { Hosting } from "./features.ts";
import { type EntityRouter, inUseError, type RouterContext } from "./entity_router.ts";
import { ExclusiveActors } from "../../keyed/actors/exclusive_actors.ts";
import type { InMemoryKind } from "../../keyed/actors/in_memory_kind.ts";
import { cutOff } from "../../actor/runtime/life/drain.ts";
import { type InMemoryActors, mailboxClosedError } from "../../keyed/actors/loaded_actors.ts";
import type { Projection, ProjectionSpec } from "../projection/projection.ts";
import { forOwnActors, retire } from "../../keyed/actors/retiring.ts";
import type { Mailboxes, Operation } from "../../keyed/routes.ts";
import { Shard } from "./shard.ts";

/** The shard that last claimed each store. Other processes are kept out by the store itself. */
const SHARD_BY_STORE: WeakMap<ExclusiveStore, Shard> = new WeakMap();

/** Locates and runs durable actors without a cluster. The whole store is one shard. */
export class LocalRouter implements EntityRouter {
  readonly isShared = false;
  readonly now: () => number;
  readonly #context: RouterContext;
  readonly #store: ExclusiveStore | undefined;
  readonly #shard: Shard | undefined;
  /** Ordinary actors, by their kind. */
  readonly #inMemoryActorsByKind: Map<string, ExclusiveActors> = new Map();
  /** How far the close has come: which actors only other actors can reach. See `retiring.ts`. */
  #stage: "open" | "retiring" | "shut-out" | "closed" = "open";

  private constructor(context: RouterContext, store?: { readonly engine: ExclusiveStore; readonly claim: Claim }) {
    const { clock, emit } = context;
    this.#context = context;
    this.now = storeTime(clock);
    if (store === undefined) return;
    const { engine, claim } = store;
    const closed = (error: unknown) => emit({ kind: "closed", error });
    const keys = engine.keys.bind(engine);
    const isInMemory = (entityId: string) => this.#inMemoryActorsByKind.has(kindOf(entityId));
    const shard = new Shard({
      ...context,
      store: engine,
      claim,
      keys,
      now: this.now,
      closed,
      routes: this,
      isInMemory,
    });
    engine.onImport((imported) => shard.imported(imported));
    this.#store = engine;
    this.#shard = shard;
  }

  /** Claims the store for this process. Without a store, only in-memory actors can be hosted. */
  static async open(context: RouterContext, engine?: ExclusiveStore, takeOver = true): Promise<LocalRouter> {
    if (engine === undefined) return new LocalRouter(context);
    if (!takeOver && SHARD_BY_STORE.get(engine)?.isOpen) throw inUseError(engine.name);
    engine.onIo?.(virtualTimes.get(context.clock)?.waitFor);
    const router = new LocalRouter(context, { engine, claim: await engine.claim() });
    SHARD_BY_STORE.set(engine, router.#shard!);
    return router;
  }

  get name(): string {
    return this.#store?.name ?? "";
  }

  get isStored(): boolean {
    return this.#store !== undefined;
  }

  get store(): (ProjectionStore & CodeVersionStore & RunStore) | undefined {
    return this.#store;
  }

  get shards(): readonly Shard[] {
    return this.#shard === undefined ? [] : [this.#shard];
  }

  host(hosting: Hosting): void {
    this.#shard!.host(hosting);
  }

  hostInMemory(kind: InMemoryKind): void {
    const { clock } = this.#context;
    const actors = new ExclusiveActors(kind, this.#context);
    this.#inMemoryActorsByKind.set(kind.name, actors);
    this.#shard?.hostedElsewhere(kind.name);
    for (const key of kind.always) actors.keepRunning(entityIdOf(kind.name, key), clock);
  }

  project(spec: ProjectionSpec): Projection {
    return this.#shard!.project(spec);
  }

  operate(entityId: string, operation: Operation, options?: SendOptions): Promise<unknown> {
    const shard = this.#inMemoryActorsByKind.get(kindOf(entityId)) ?? this.#shard!;
    return this.#context.features.operate(shard, entityId, operation, options);
  }

  shardOf(entityId: string): string {
    return kindOf(entityId);
  }

  sendersTo(): Promise<readonly string[]> {
    return Promise.resolve([""]);
  }

  anyEntityIdIn(): undefined {
    return undefined;
  }

  to(entityId: string): Mailboxes {
    if (this.#stage === "closed") cutOff();
    const kind = kindOf(entityId);
    const actors = this.#inMemoryActorsByKind.get(kind) ?? this.#shard?.actors;
    if (actors === undefined) throw mailboxClosedError(entityId, `"${kind}" is not hosted here`);
    if (this.#stage === "open" || this.#stage === "closed") return actors;
    const isDurable = actors === this.#shard?.actors;
    return isDurable && this.#stage === "retiring" ? actors : forOwnActors(actors, isDurable);
  }

  async keys(kind: string, range: KeyRange): Promise<readonly string[]> {
    return await this.#store?.keys(kind, range) ?? [];
  }

  inMemoryActors(kind: string): readonly InMemoryActors[] | undefined {
    const actors = this.#inMemoryActorsByKind.get(kind);
    return actors && [actors];
  }

  async close(): Promise<void> {
    const { eventLoop, feeds } = this.#context;
    const inMemory = [...this.#inMemoryActorsByKind.values()];
    const shutOut = async (): Promise<void> => {
      this.#stage = "shut-out";
      await this.#shard?.asyncTurns.ended();
    };
    this.#stage = "retiring";
    const retired = retire(this.#context, { actors: () => inMemory, shutOut });
    if (retired !== undefined) await retired;
    await this.#shard?.close();
    await Promise.all(inMemory.map((actors) => actors.close(this.#context)));
    this.#stage = "closed";
    eventLoop.close();
    feeds.close();
  }
}
