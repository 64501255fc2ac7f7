/**
 * The interface that locates and runs durable actors, in one process or across a cluster.
 *
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import type { Clock } from "../../base/clock.ts";
import type { DurableProbe } from "../../actor/runtime/reporting/instrument.ts";
import type { ActorSystem } from "../../actor/system.ts";
import type { RowBudget } from "../collection/row_budget.ts";
import { StoreError } from "../../keyed/errors.ts";
import type { DurableEvent } from "../../keyed/events.ts";
import type { RunStore } from "../../store/runs.ts";
import type { CodeVersionStore, KeyRange, ProjectionStore } from "../../store/store.ts";
import type { BuiltIns } from "./built_ins.ts";
import type { CloseDeadline } from "../../keyed/close_deadline.ts";
import type { EventLoop } from "../../keyed/event_loop.ts";
import type { Features, Hosting } from "./features.ts";
import type { LoadPacer } from "../memory/load_pacer.ts";
import type { InMemoryKind } from "../../keyed/actors/in_memory_kind.ts";
import type { LoadedActors } from "../../keyed/actors/loaded_actors.ts";
import type { Projection, ProjectionSpec } from "../projection/projection.ts";
import type { DeliveryFailed } from "../delivery/delivery_retries.ts";
import type { OperationRoutes } from "../../keyed/routes.ts";
import type { Shard } from "./shard.ts";
import type { SuspectLog } from "../crashes/suspect_log.ts";
import type { LoadShedder } from "../actor/load_shedder.ts";
import type { WorkCounts } from "./work_counts.ts";

/** The event for a kind whose inbox rows no process consumes. */
export type StuckInInbox = DeliveryFailed & { readonly source: "tell" };

/** The services that `Entities` provides to an {@linkcode EntityRouter}. */
export interface RouterContext {
  readonly system: ActorSystem;
  readonly clock: Clock;
  readonly emit: (event: DurableEvent) => void;
  /** Telemetry, if enabled. */
  readonly probe: DurableProbe | undefined;
  /** Returns the schema version to store with a new message to an actor of `kind`. */
  readonly messageVersion: (kind: string) => number;
  readonly workload: LoadShedder;
  readonly counts: WorkCounts;
  readonly loads: LoadPacer;
  readonly eventLoop: EventLoop;
  readonly deadline: CloseDeadline;
  /** The subscriptions to actors' changes, which are closed after the actors have stopped. */
  readonly feeds: { close(): void };
  readonly rowBudget: RowBudget;
  readonly suspectLog: SuspectLog;
  readonly builtIns: BuiltIns;
  readonly features: Features;
}

/** A key whose in-memory actor runs, as {@linkcode Entities.running} and {@linkcode Entities.locate} report it. */
export interface RunningKey {
  /** The key within its kind. */
  readonly key: string;
  /** The id of the node that gets the key's messages; undefined without a cluster. */
  readonly node: string | undefined;
}

/** Reads which keys of an in-memory kind run, without starting any. */
export interface RunningKeySource {
  list(kind: string, range: KeyRange, options: SendOptions): AsyncIterable<RunningKey>;
  find(kind: string, key: string, options: SendOptions): Promise<RunningKey | undefined>;
}

/** Runs the hosted kinds, and routes messages to their actors. */
export interface EntityRouter extends OperationRoutes {
  /** The display name of the store. */
  readonly name: string;
  /** Whether durable actors can be hosted. */
  readonly isStored: boolean;
  /** Whether the store or the actors are shared with other processes. */
  readonly isShared: boolean;
  /** The parts of the store that span all shards; undefined without a store. */
  readonly store: (ProjectionStore & CodeVersionStore & RunStore) | undefined;
  /** The shards that this process runs now. */
  readonly shards: readonly Shard[];
  /** The number of owned shards, including idle ones that are not open and so are missing from `shards`. */
  readonly shardCount?: number;
  /** Whether this node is isolated: it reaches neither the store nor another host, although other nodes were alive. */
  readonly isCutOff?: boolean;
  /** The kinds whose inbox rows no process consumes. */
  readonly stuckInInbox?: readonly StuckInInbox[];
  /** Returns the store's current Unix time in ms. */
  readonly now: () => number;
  /** Runs a kind of durable actors or workflows from now on. */
  host(hosting: Hosting): void;
  /** Runs a kind of ordinary actors from now on. */
  hostInMemory(kind: InMemoryKind): void;
  /** Starts a projection of a hosted kind. */
  project(spec: ProjectionSpec): Projection;
  /** The ids of the shards that may have tells for an actor. A single-process store has one shard, with the id `""`. */
  sendersTo(entityId: string): Promise<readonly string[]>;
  /** The actors of each open shard of an in-memory kind, or undefined if no such kind is hosted here. */
  inMemoryActors(kind: string): readonly LoadedActors[] | undefined;
  /** Reads the keys that run in all shards of an in-memory kind; undefined if `inMemoryActors` has them all. */
  readonly running?: RunningKeySource;
  /**
   * Returns an entity id that routes to the given shard; undefined if any will do, or there is no such shard. A copy of
   * another release calls this method by its name after a hot reload.
   */
  anyEntityIdIn(shard: string): string | undefined;
  /** Returns a grouping key that is equal for the actors of one kind in one shard. */
  shardOf(entityId: string): string;
  /** The next page of the stored keys of a kind, in their order. */
  keys(kind: string, range: KeyRange): Promise<readonly string[]>;
  /** The number of shards whose move has long been blocked by running steps. */
  readonly stuckShards?: number;
  /** Whether another node can take the shards of a kind. */
  hasSuccessor?(kind: string): boolean;
  /** Moves each shard of workflows once its steps have ended, because this node is about to close. */
  retire?(): void;
  /** Drains the actors, and stores their changes. */
  close(): Promise<void>;
}

/** The error for opening a store with `takeOver: false` while it is in use. */
export function inUseError(store: string): StoreError {
  const remedy = "close them first, or stop their process";
  return new StoreError("locked", `Cannot open ${store} with takeOver: false while other entities use it: ${remedy}`);
}
