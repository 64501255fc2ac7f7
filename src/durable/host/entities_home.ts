/**
 * Where the actors of some entities live: in this process alone, or on the nodes of a cluster.
 * @module
 */

import type { Clock } from "../../clock.ts";
import type { DurableProbe } from "../../internal/reporting/instrument.ts";
import type { ActorSystem } from "../../system.ts";
import type { RowBudget } from "../collection/row_budget.ts";
import { StoreError } from "../common/errors.ts";
import type { DurableEvent } from "../common/events.ts";
import type { RunStore } from "../store/runs.ts";
import type { KeyRange, ProjectionStore, ReleaseStore } from "../store/store.ts";
import type { BuiltIns } from "./built_ins.ts";
import type { CloseDeadline } from "./close_deadline.ts";
import type { EventLoop } from "./event_loop.ts";
import type { Features, Hosting } from "./features.ts";
import type { LoadPacer } from "./load_pacer.ts";
import type { NonDurableKind } from "./non_durable_kind.ts";
import type { Projection, ProjectionPlan } from "./projection.ts";
import type { DeliveryFailed } from "./delivery_retries.ts";
import type { OperationRoutes } from "./routes.ts";
import type { Shard } from "./shard.ts";
import type { LoadShedder } from "../actor/load_shedder.ts";
import type { WorkCounts } from "./work_counts.ts";

/** The report of a kind whose rows in the inbox nobody takes. */
export type StuckInInbox = DeliveryFailed & { readonly source: "tell" };

/** What a home needs of its entities. */
export interface HomeContext {
  readonly system: ActorSystem;
  readonly clock: Clock;
  readonly emit: (event: DurableEvent) => void;
  /** Telemetry, if enabled. */
  readonly probe: DurableProbe | undefined;
  /** The version of a message that is stored now for an actor of a kind. */
  readonly messageVersion: (kind: string) => number;
  readonly workload: LoadShedder;
  readonly counts: WorkCounts;
  readonly loads: LoadPacer;
  readonly eventLoop: EventLoop;
  readonly deadline: CloseDeadline;
  /** The home closes them once its actors have stopped. */
  readonly feeds: { close(): void };
  readonly rowBudget: RowBudget;
  readonly builtIns: BuiltIns;
  readonly features: Features;
}

/** Runs the hosted kinds, and routes messages to their actors. */
export interface EntitiesHome extends OperationRoutes {
  /** The display name of the store. */
  readonly name: string;
  /** Whether durable actors can be hosted. */
  readonly isStored: boolean;
  /** Whether its store or its actors are shared with other processes. */
  readonly isShared: boolean;
  /** What the store keeps for all shards together; undefined without a store. */
  readonly store: (ProjectionStore & ReleaseStore & RunStore) | undefined;
  /** The shards that this process runs now. */
  readonly shards: readonly Shard[];
  /** How many shards it has, if that can be more: a shard without work may be dormant. */
  readonly shardCount?: number;
  /** Whether this node reaches neither the store nor a host of any kind, although other nodes had a lease. */
  readonly isCutOff?: boolean;
  /** The kinds whose rows in the inbox nobody takes. */
  readonly stuckInInbox?: readonly StuckInInbox[];
  /** The time of the store, in ms since 1970. */
  readonly now: () => number;
  /** Runs a kind of durable actors or workflows from now on. */
  host(hosting: Hosting): void;
  /** Runs a kind of ordinary actors from now on. */
  hostInMemory(kind: NonDurableKind): void;
  /** Starts a projection of a hosted kind. */
  project(plan: ProjectionPlan): Projection;
  /** The ids of the shards that may have tells to an actor; `""` for the one shard of a store for one process. */
  sendersTo(stream: string): Promise<readonly string[]>;
  /**
   * A stream by which an operation reaches the shard with this id; undefined if any will do, or there is no such shard.
   */
  streamIn(shard: string): string | undefined;
  /** A name that the actors of one shard have in common. */
  shardOf(stream: string): string;
  /** The next page of the keys of a kind, in their order. */
  keys(kind: string, range: KeyRange): Promise<readonly string[]>;
  /** How many shards have long been waiting for their steps in order to move. */
  readonly stuckShards?: number;
  /** Whether another node can take the shards of a kind. */
  hasSuccessor?(kind: string): boolean;
  /** Hands each shard of workflows over once its steps have ended, because this node is about to close. */
  retire?(): void;
  /** Drains the actors, and stores their changes. */
  close(): Promise<void>;
}

/** The refusal of `takeOver: false`. */
export function inUseError(store: string): StoreError {
  const remedy = "close them first, or stop their process";
  return new StoreError("locked", `Cannot open ${store} with takeOver: false while other entities use it: ${remedy}`);
}
