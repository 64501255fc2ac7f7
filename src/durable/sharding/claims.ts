/**
 * Takes shards for this node, and runs their actors.
 * @module
 */

import { Semaphore } from "../../internal/semaphore.ts";
import { ShardLostError } from "../host/gate.ts";
import type { HomeContext } from "../host/home.ts";
import { KeyedKind } from "../host/keyed_actors.ts";
import type { HistoryStore } from "../host/projection.ts";
import type { Routes } from "../host/routes.ts";
import { type Hosting, Shard } from "../host/shard.ts";
import { TIMERS_MAX } from "../limits.ts";
import { shardOf } from "../store/shard_of.ts";
import type { SharedShard, SharedStore } from "../store/shared_store.ts";
import type { Claim } from "../store/store.ts";
import type { Heartbeat } from "./heartbeat.ts";
import { InMemoryShard } from "./in_memory_shard.ts";
import type { Elsewhere, LocalShard } from "./own_shards.ts";
import type { Peers } from "./peers.ts";
import type { ShardedProjection } from "./sharded_projection.ts";

/** The shared store, and this node's heartbeat to it. */
export interface Stored {
  readonly store: SharedStore;
  readonly heartbeat: Heartbeat;
}

/** What {@linkcode Claims} need. */
export interface ClaimsOptions {
  readonly context: HomeContext;
  readonly peers: Peers;
  readonly stored: Stored | undefined;
  /** Into how many shards each kind is divided. */
  readonly shards: number;
  /** Routes messages to any actor, on any node. */
  readonly routes: Routes;
  readonly projections: Iterable<ShardedProjection>;
  /** Called when this node can no longer write one of its shards. */
  readonly lost: (kind: string, index: number, shard: LocalShard, cause: ShardLostError) => void;
}

/** Claims shards in the store, and opens them. */
export class Claims {
  readonly #options: ClaimsOptions;
  /** By kind. Its shards share one limit, because the timers of all of them may be due at once. */
  readonly #dueTimers: Map<string, Semaphore> = new Map();

  constructor(options: ClaimsOptions) {
    this.#options = options;
  }

  /** Takes a shard, unless somebody else has it. `over` is the epoch of an owner that has ended. */
  async take(hosting: Hosting | KeyedKind, index: number, over?: number): Promise<LocalShard | Elsewhere> {
    const { context: { emit }, peers, stored } = this.#options;
    const { name } = hosting;
    if (stored === undefined) return this.#openInMemory(hosting as KeyedKind, index, () => Promise.resolve());
    const shard = stored.store.shard(name, index);
    let taken = await shard.take(peers.self, { over });
    if (taken.owner !== undefined && peers.hasEnded(taken.owner)) {
      taken = await shard.take(peers.self, { over: taken.epoch });
    }
    const { claim } = taken;
    if (claim === undefined) return { owner: taken.owner };
    emit({ kind: "shard-taken", entity: name, shard: index });
    if (!(hosting instanceof KeyedKind)) return this.#openDurable(hosting, index, claim);
    return this.#openInMemory(hosting, index, () => stored.heartbeat.release(shard, claim));
  }

  #openInMemory(kind: KeyedKind, index: number, release: () => Promise<void>): InMemoryShard {
    const { context, shards } = this.#options;
    return new InMemoryShard(context, kind, (key) => shardOf(key, shards) === index, release);
  }

  #openDurable(hosting: Hosting, index: number, claim: Claim): Shard {
    const { context, stored, shards, routes, projections, lost } = this.#options;
    const { store, heartbeat } = stored!;
    const shard = store.shard(hosting.name, index);
    const dueTimers = this.#dueTimers.get(hosting.name) ?? new Semaphore(TIMERS_MAX);
    this.#dueTimers.set(hosting.name, dueTimers);
    const opened: Shard = new Shard({
      ...context,
      store: shard,
      claim,
      now: () => heartbeat.now(),
      shared: {
        id: shard.id,
        routes,
        dueTimers,
        history: historyOf(shard, index, shards),
        release: (last) => heartbeat.release(shard, last),
      },
      closed: (cause) => {
        if (cause instanceof ShardLostError) lost(hosting.name, index, opened, cause);
      },
    });
    opened.host(hosting);
    for (const projection of projections) if (projection.kind === hosting.name) projection.add(opened);
    return opened;
  }
}

/**
 * One shard's events, for projections. A projection covers all shards, so ids are mapped to be unique across shards
 * while keeping their order within each.
 */
function historyOf(store: SharedShard, index: number, shards: number): HistoryStore {
  const outside = (id: number) => id * shards + index;
  const inside = (id: number) => Math.floor(id / shards);
  return {
    history: async (kind, afterId) => {
      const { events, lastId, isLast } = await store.history(kind, inside(afterId));
      return { events: events.map((event) => ({ ...event, id: outside(event.id) })), lastId: outside(lastId), isLast };
    },
    cursor: async (projection) => outside(await store.cursor(projection)),
    moveCursor: (projection, id) => store.moveCursor(projection, inside(id)),
  };
}
