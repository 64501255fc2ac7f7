/**
 * What the balancer and its parts know of their node.
 * @module
 */

import type { Hosting } from "../host/features.ts";
import type { HomeContext } from "../host/entities_home.ts";
import type { NonDurableKind } from "../host/non_durable_kind.ts";
import type { Stored } from "./claims.ts";
import type { Peers } from "./peers.ts";
import type { ShardedKind } from "./sharded_kind.ts";

/** The node, its kinds and its store. */
export interface BalancerOptions {
  readonly context: HomeContext;
  readonly peers: Peers;
  /** Undefined without a store; shards then move to their assigned nodes at once. */
  readonly stored: Stored | undefined;
  /** Into how many shards each kind is divided. */
  readonly shards: number;
  /** All kinds that are known here, by name. */
  readonly kinds: ReadonlyMap<string, ShardedKind>;
  /** Those that this node hosts. */
  readonly hosted: ReadonlyMap<string, Hosting | NonDurableKind>;
}
