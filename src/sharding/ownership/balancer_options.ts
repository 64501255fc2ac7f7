/**
 * The dependencies that the balancer shares with its components.
 * @module
 */

import type { Hosting } from "../../durable/host/features.ts";
import type { RouterContext } from "../../durable/host/entity_router.ts";
import type { InMemoryKind } from "../../durable/host/in_memory_kind.ts";
import type { StoreAccess } from "../leases/stored.ts";
import type { Peers } from "../protocol/peers.ts";
import type { ShardedKind } from "../routing/sharded_kind.ts";

export interface BalancerOptions {
  readonly context: RouterContext;
  readonly peers: Peers;
  /** Undefined without a store, in which case shards move to their assigned nodes immediately. */
  readonly stored: StoreAccess | undefined;
  /** The number of shards per kind. */
  readonly shards: number;
  /** All kinds that are known here, by name. */
  readonly kinds: ReadonlyMap<string, ShardedKind>;
  /** The kinds that this node hosts, by name. */
  readonly hosted: ReadonlyMap<string, Hosting | InMemoryKind>;
}
