/**
 * Accessors that work on any local shard, whether it is running, dormant or in-memory.
 * @module
 */

import type { CommitGate } from "../actor/gate.ts";
import type { ShardWorkflows } from "../shard/features.ts";
import { Shard } from "../shard/shard.ts";
import { LazyShard } from "./lazy_shard.ts";
import type { LocalShard } from "../../sharding/placement/own_shards.ts";

/** Returns the running `Shard` behind `shard`, or undefined if `shard` is dormant or has in-memory actors. */
export function runningShard(shard: LocalShard | undefined): Shard | undefined {
  return shard instanceof Shard ? shard : shard instanceof LazyShard ? shard.awake : undefined;
}

/** Returns a shard's workflows of one kind, or undefined if the shard is not running. */
export function workflowsOf(shard: LocalShard | undefined, kind: string): ShardWorkflows | undefined {
  return runningShard(shard)?.workflows.get(kind);
}

/** Returns the object that holds a durable shard's claim, and that closes the shard if the claim is lost. */
export function claimHolder(shard: LocalShard | undefined): Pick<CommitGate, "claim" | "lose"> | undefined {
  return shard instanceof Shard ? shard.gate : shard instanceof LazyShard ? shard : undefined;
}
