/**
 * What a shard of this node has, whether it is running, dormant or only in memory.
 * @module
 */

import type { Gate } from "../actor/gate.ts";
import type { ShardWorkflows } from "../host/features.ts";
import { Shard } from "../host/shard.ts";
import { LazyShard } from "./lazy_shard.ts";
import type { LocalShard } from "./own_shards.ts";

/** The shard that runs the durable actors or workflows of `shard`, unless that is dormant or has ordinary actors. */
export function runningShard(shard: LocalShard | undefined): Shard | undefined {
  return shard instanceof Shard ? shard : shard instanceof LazyShard ? shard.awake : undefined;
}

/** The workflows of a kind in a shard that is running. */
export function workflowsOf(shard: LocalShard | undefined, kind: string): ShardWorkflows | undefined {
  return runningShard(shard)?.workflows.get(kind);
}

/** Whether a shard is claimed, but has not been opened. */
export function isDormant(shard: LocalShard | undefined): boolean {
  return shard instanceof LazyShard && shard.awake === undefined;
}

/** What has the claim of a stored shard, and closes the shard when that claim is lost. */
export function claimHolder(shard: LocalShard | undefined): Pick<Gate, "claim" | "lose"> | undefined {
  return shard instanceof Shard ? shard.gate : shard instanceof LazyShard ? shard : undefined;
}
