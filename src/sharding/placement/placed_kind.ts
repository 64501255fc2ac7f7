/**
 * The part of a kind's routing that the folders below `routing/` may read.
 * @module
 */

import type { OwnShards } from "./own_shards.ts";

/** Where the shards of one kind are, as far as this node knows. */
export interface PlacedKind {
  readonly own: OwnShards;
  /** The assigned node of each shard, by index. */
  readonly assignedNodes: readonly string[];
  /** The time since the set of hosting nodes last changed. */
  readonly stableMs: number;
  /** Whether messages of this node wait for a shard. */
  hasQueued(index: number): boolean;
  /** Returns the known or assigned owner of a shard. */
  nodeOf(index: number): string | undefined;
}
