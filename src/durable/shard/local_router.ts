/**
 * Runs all actors in this process, which has exclusive use of the store.
 * @module
 */

import { virtualTimes } from "../../base/waiting/virtual_time.ts";
import type { Claim, ExclusiveStore } from "../../store/store.ts";
import type { KeyRange } from "../../keyed/key_range.ts";
import { storeTime } from "../../store/store_time.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import type { Hosting } from "./features.ts";
import { type EntityRouter, inUseError, type RouterContext } from "./entity_router.ts";
import type { Projection, ProjectionSpec } from "../projection/projection.ts";
import { Shard } from "./shard.ts";
import { LocalRouter } from "../../keyed/local_router.ts";

/** The shard that last claimed each store. Other processes are kept out by the store itself. */
const SHARD_BY_STORE: WeakMap<ExclusiveStore, Shard> = new WeakMap();

/** Locates and runs durable actors without a cluster. The whole store is one shard. */
export class LocalStoreRouter extends LocalRouter implements EntityRouter {
  readonly name: string;
  readonly store: ExclusiveStore;
  readonly shards: readonly Shard[];
  readonly now: () => number;
  readonly #shard: Shard;

  private constructor(context: RouterContext, store: ExclusiveStore, claim: Claim) {
    super(context);
    this.name = store.name;
    this.store = store;
    this.now = storeTime(context.clock);
    this.others = this.#shard = new Shard({
      ...context,
      store,
      claim,
      keys: store.keys.bind(store),
      now: this.now,
      closed: (error) => context.emit({ kind: "closed", error }),
      routes: this,
      isInMemory: (entityId) => this.inMemoryActors(kindOf(entityId)) !== undefined,
    });
    this.shards = [this.#shard];
    store.onImport((imported) => this.#shard.imported(imported));
  }

  /** Claims the store for this process. */
  static async open(context: RouterContext, store: ExclusiveStore, takeOver: boolean): Promise<LocalStoreRouter> {
    if (!takeOver && SHARD_BY_STORE.get(store)?.isOpen) throw inUseError(store.name);
    store.onIo?.(virtualTimes.get(context.clock)?.waitFor);
    const router = new LocalStoreRouter(context, store, await store.claim());
    SHARD_BY_STORE.set(store, router.#shard);
    return router;
  }

  host(hosting: Hosting): void {
    this.#shard.host(hosting);
  }

  project(spec: ProjectionSpec): Projection {
    return this.#shard.project(spec);
  }

  sendersTo(): Promise<readonly string[]> {
    return Promise.resolve([""]);
  }

  anyEntityIdIn(): undefined {
    return undefined;
  }

  async keys(kind: string, range: KeyRange): Promise<readonly string[]> {
    return await this.store.keys(kind, range);
  }
}
