/**
 * The type of `entities.node`. `ClusterNode` itself would need the types of a server's runtime.
 * @module
 */

import type { ClusterEvent, ClusterMember } from "../../cluster_events.ts";
import type { EntityNode } from "../sharding/peers.ts";

/** The cluster node of entities. It is a `ClusterNode`: check that with `instanceof` to use its other members. */
export interface ReplicaNode extends EntityNode {
  /** Its name in the cluster. */
  readonly id: string;
  /** The `"host:port"` at which the other nodes reach it. */
  readonly addr: string;
  /** The nodes of the cluster, as this one sees them. */
  readonly members: readonly ClusterMember[];
  /** A stream of the cluster's events from now on. */
  readonly events: ReadableStream<ClusterEvent>;
}
