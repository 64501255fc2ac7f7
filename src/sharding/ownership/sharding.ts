/**
 * What the balancer, its moves and the ownership share.
 * @module
 */

import type { KeyedContext } from "../../keyed/router.ts";
import type { OperationRoutes } from "../../keyed/routes.ts";
import type { Peers } from "../protocol/peers.ts";
import type { ShardedKind } from "../routing/sharded_kind.ts";

/** The state of sharding on one node. */
export interface Sharding {
  readonly context: KeyedContext;
  readonly peers: Peers;
  /** The number of shards per kind. */
  readonly shards: number;
  /** All kinds that are known here, by name. */
  readonly kinds: ReadonlyMap<string, ShardedKind>;
  /** The kinds that this node hosts, by name. */
  readonly hosted: ReadonlyMap<string, { readonly name: string }>;
  /** Routes messages to any actor, on any node. */
  readonly routes: OperationRoutes;
  /** Returns a kind, which is known here from then on. */
  readonly kind: (name: string) => ShardedKind;
  /** Whether this node is closing its entities or leaving the cluster. */
  readonly isLeaving: () => boolean;
}
