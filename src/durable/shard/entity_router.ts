/**
 * What a store adds to the router of actors by key. `local_router.ts` implements it for a store that one process uses,
 * and `ownership/leased_router.ts` for a shared one. Entities without a store have only a `KeyedRouter`.
 * @module
 */

import type { DurableProbe } from "../../actor/runtime/reporting/instrument.ts";
import type { RowBudget } from "../collection/row_budget.ts";
import { StoreError } from "../../keyed/errors.ts";
import type { RunStore } from "../../store/runs.ts";
import type { CodeVersionStore, ProjectionStore, ShardStore } from "../../store/store.ts";
import type { KeyRange } from "../../keyed/key_range.ts";
import type { BuiltIns } from "./built_ins.ts";
import type { Features, Hosting } from "./features.ts";
import type { LoadPacer } from "../memory/load_pacer.ts";
import type { Projection, ProjectionSpec } from "../projection/projection.ts";
import type { DeliveryFailed } from "../../keyed/events.ts";
import type { Shard } from "./shard.ts";
import type { SuspectLog } from "../crashes/suspect_log.ts";
import type { LoadShedder } from "../actor/load_shedder.ts";
import type { WorkCounts } from "./work_counts.ts";
import type { KeyedContext, KeyedRouter } from "../../keyed/router.ts";

/** The event for a kind whose inbox rows no process consumes. */
export type StuckInInbox = DeliveryFailed & { readonly source: "tell" };

/** The services that `Entities` provides to an {@linkcode EntityRouter}. */
export interface RouterContext extends KeyedContext {
  /** Telemetry, if enabled. */
  readonly probe: DurableProbe | undefined;
  /** Returns the schema version to store with a new message to an actor of `kind`. */
  readonly messageVersion: (kind: string) => number;
  readonly workload: LoadShedder;
  readonly counts: WorkCounts;
  readonly loads: LoadPacer;
  readonly rowBudget: RowBudget;
  readonly suspectLog: SuspectLog;
  readonly builtIns: BuiltIns;
  readonly features: Features;
  /** See {@linkcode EntityRouter.keys}. */
  readonly storedKeys: EntityRouter["keys"];
  /** Returns the store of the shard that has an actor, for reads. Any node may call it. */
  readonly storeOf: (entityId: string) => ShardStore;
}

/** A router that has a store, and so also runs durable actors and workflows. */
export interface EntityRouter extends KeyedRouter {
  /** The display name of the store. */
  readonly name: string;
  /** The parts of the store that span all shards. */
  readonly store: ProjectionStore & CodeVersionStore & RunStore;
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
  /** Starts a projection of a hosted kind. */
  project(spec: ProjectionSpec): Projection;
  /** The ids of the shards that may have tells for an actor. A single-process store has one shard, with the id `""`. */
  sendersTo(entityId: string): Promise<readonly string[]>;
  /** Returns an entity id that routes to the given shard; undefined if any will do, or there is no such shard. */
  anyEntityIdIn(shard: string): string | undefined;
  /** The next page of the stored keys of a kind, in their order. */
  keys(kind: string, range: KeyRange): Promise<readonly string[]>;
  /** The number of shards whose move has long been blocked by running steps. */
  readonly stuckShards?: number;
  /** Moves each shard of workflows once its steps have ended, because this node is about to close. */
  retire?(): void;
}

/** The error for opening a store with `takeOver: false` while it is in use. */
export function inUseError(store: string): StoreError {
  const remedy = "close them first, or stop their process";
  return new StoreError("locked", `Cannot open ${store} with takeOver: false while other entities use it: ${remedy}`);
}
