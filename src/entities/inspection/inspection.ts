/**
 * Read-only views of a system's durable actors, for the observer and telemetry. They cost nothing while unused.
 * @module
 */

import type { DurableCounts, KindCounts } from "../../actor/runtime/reporting/instrument.ts";
import type { ActorSystem } from "../../actor/system.ts";
import type { DurableEvent } from "../../keyed/events.ts";
import type { ProjectionStatus } from "../../durable/projection/projection.ts";
import type { GroupOptions, QueueDetails, QueueView } from "../../workflow/queue/client.ts";
import type { Schedule } from "../../workflow/schedule/schedule.ts";
import type { ShardOwners } from "../../sharding/ownership/ownership.ts";
import type { ShardStore, Store } from "../../store/store.ts";
import type { WorkflowView } from "../../workflow/run/overview.ts";
import type { RequestScope } from "../request_scope.ts";
import type { Kind } from "../../keyed/kind.ts";

/** A kind that this process hosts. */
export interface KindView extends KindCounts {
  /** The class name of the kind's actors; `"Workflow"` for workflows. */
  readonly className: string;
  /** Set if the kind is hosted with `hostInMemory`, so that its actors are not stored. */
  readonly isInMemory?: true;
  /** Whether this process hosts the kind with a queue, whose status `entities.queue` returns. */
  readonly hasQueue?: true;
  /** Whether this process hosts the kind with the option `delay`. */
  readonly hasDelay?: true;
  readonly indexes?: readonly { readonly name: string; readonly fields: readonly string[] }[];
}

export interface ProjectionView extends ProjectionStatus {
  readonly name: string;
  /** The actor kind whose events the projection receives. */
  readonly kind: string;
  /** The age in ms of the oldest unprocessed event; 0 if there is none. */
  readonly behindMs: number;
}

/**
 * The durable actors of one store. Each property returns a snapshot.
 *
 * @typeParam E `Entities`, which lies above this folder.
 */
export interface DurableView<E = unknown> extends DurableCounts {
  /** The public API, through which the observer reads the store and makes repairs. */
  readonly entities: E;
  /** Whether these entities can reach kinds that only other nodes host. */
  readonly isClustered: boolean;
  /** Passes an event to the readers of `entities.events`. */
  readonly report: (event: DurableEvent) => void;
  /** The store that the entities were opened with. */
  readonly source: Store | undefined;
  /** The display name of the store. */
  readonly store: string;
  /** The total number of commits. */
  readonly commits: number;
  /** The total number of committed turns. */
  readonly turns: number;
  /** How many shards this process has. */
  readonly shardCount: number;
  readonly kinds: readonly KindView[];
  readonly projections: readonly ProjectionView[];
  /** The queues that run on this node. Each queue runs on only one node, so metrics can be summed across nodes. */
  queues(): Promise<readonly QueueView[]>;
  /** Reads one queue on any node like `entities.queue`, and adds its hosted limits and the counts of its groups. */
  queue(kind: string, options?: GroupOptions): Promise<QueueDetails>;
  /** Set in a view from `forRequest`, if the store is shared. */
  readonly request: RequestScope | undefined;
  /**
   * Returns a view for the calls of one HTTP request, whose changes take effect once even if the request is repeated at
   * another replica. Its counts of commits and turns are 0.
   */
  forRequest(id: string): DurableView<E>;
  /** Whether this process, or a node of its cluster, hosts a kind now. */
  isHosted(kind: string): boolean;
  /** Whether this process hosts a kind of workflow or durable actor with this name. */
  hostsDurable(kind: string): boolean;
  /** The workflow kinds that have stored schedules, whether or not any node hosts them. */
  scheduledKinds(): Promise<readonly string[]>;
  /** Returns the address of a schedule. Unlike `entities.schedule`, this works even if the kind is not hosted. */
  schedule(kind: Kind, name: string): Schedule<unknown>;
  /** The part of the store that has an actor or a workflow, for reads that must not load or wake it. */
  storeOf(entityId: string): ShardStore;
  /** The kinds that have unfinished workflows in the store, whether or not any node hosts them. */
  unfinishedKinds(): Promise<readonly string[]>;
  /**
   * Returns the number of unfinished workflows in this process's shards, and a sample: held ones first, then those with
   * a failing step. Waiting workflows that are not in memory are read in the background, for a later call.
   */
  workflows(count: number): { readonly shown: readonly WorkflowView[]; readonly total: number };
}

/** The connections of a gateway. */
export interface GatewayLoad {
  sockets: number;
  /** Open HTTP requests, including event streams. */
  requests: number;
  /** The subscriptions of the sockets. */
  subscriptions: number;
  /** The maximum number of sockets and requests, combined, that the gateway accepts. */
  limit: number;
}

/** The open stores of a system, and the listeners for their events. */
export class DurableStores<E = unknown> {
  readonly #views: Set<DurableView<E>> = new Set();
  readonly #shardOwnerReaders: Set<() => Promise<readonly ShardOwners[]>> = new Set();
  readonly #gatewayLoadReaders: Set<() => GatewayLoad> = new Set();
  readonly #listeners: Set<(event: DurableEvent) => void> = new Set();

  /** The open stores, oldest first. */
  get views(): readonly DurableView<E>[] {
    return [...this.#views];
  }

  /** Calls `listener` with all future events, including those of stores opened later. The listener must not throw. */
  listen(listener: (event: DurableEvent) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Registers an open store until the result is disposed. */
  add(view: DurableView<E>): Disposable {
    this.#views.add(view);
    return { [Symbol.dispose]: () => void this.#views.delete(view) };
  }

  /** Registers clustered entities, with or without a store, until the result is disposed. */
  addSharded(readOwners: () => Promise<readonly ShardOwners[]>): Disposable {
    this.#shardOwnerReaders.add(readOwners);
    return { [Symbol.dispose]: () => void this.#shardOwnerReaders.delete(readOwners) };
  }

  /** Registers a gateway until the result is disposed. */
  addGateway(readLoad: () => GatewayLoad): Disposable {
    this.#gatewayLoadReaders.add(readLoad);
    return { [Symbol.dispose]: () => void this.#gatewayLoadReaders.delete(readLoad) };
  }

  /** The load of all open gateways together; undefined if there is none. */
  get gatewayLoad(): GatewayLoad | undefined {
    const loads = [...this.#gatewayLoadReaders].map((readLoad) => readLoad());
    if (loads.length === 0) return undefined;
    const sum = (name: keyof GatewayLoad) => loads.reduce((sum, load) => sum + load[name], 0);
    return {
      sockets: sum("sockets"),
      requests: sum("requests"),
      subscriptions: sum("subscriptions"),
      limit: sum("limit"),
    };
  }

  /** The owners of all shards. Rejects if a store does not respond. */
  async shardOwners(): Promise<readonly ShardOwners[]> {
    return (await Promise.all([...this.#shardOwnerReaders].map((readOwners) => readOwners()))).flat();
  }

  /** Passes an event to all listeners. */
  emit(event: DurableEvent): void {
    for (const listener of this.#listeners) listener(event);
  }
}

const storesBySystem: WeakMap<ActorSystem, DurableStores> = new WeakMap();

/** Returns a system's registry of durable stores, and creates it on first use. */
export function durableStoresOf<E>(system: ActorSystem): DurableStores<E> {
  let stores = storesBySystem.get(system);
  if (stores === undefined) storesBySystem.set(system, stores = new DurableStores());
  return stores as DurableStores<E>;
}
