/**
 * The dependencies that the parts of an in-memory kind share.
 * @module
 */

import type { KeyedContext } from "../../keyed/router.ts";
import type { Ownership } from "../ownership/ownership.ts";
import type { PlacedKind } from "../placement/placed_kind.ts";
import type { Peers } from "../protocol/peers.ts";
import type { ShardLease } from "../in_memory/in_memory_shard.ts";
import type { OwnershipPeriod } from "./ownership_period.ts";
import type { PeriodPeers } from "./period_peers.ts";

/** The shards of an in-memory kind whose ownership is in doubt. */
export interface Suspensions {
  /** Suspends a shard, and resolves when it may resume or has to close. */
  add(period: OwnershipPeriod, lease: ShardLease): Promise<void>;
  /** Lets the shards close with this node. */
  close(): void;
}

/** What an ownership adds if its claims can be in doubt. */
export interface Suspending {
  newSuspensions?(name: string, members: PeriodPeers): Suspensions;
}

export interface ExclusiveOptions {
  readonly context: KeyedContext;
  readonly peers: Peers;
  readonly ownership: Ownership & Suspending;
  /** The number of shards per kind. */
  readonly shards: number;
  /** All kinds that are known here, by name. */
  readonly kinds: ReadonlyMap<string, PlacedKind>;
}
