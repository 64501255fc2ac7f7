/**
 * Finds the workflows of a shard, without loading the code that runs them.
 * @module
 */

import type { Shard } from "../../durable/shard/shard.ts";
import type { Workflows } from "./workflows.ts";

/** The workflows of a shard, by the name of their kind. */
export function workflowsIn(shard: Shard): ReadonlyMap<string, Workflows> {
  // `Shard` declares these objects with the narrower `ShardWorkflows` interface.
  return shard.workflows as Map<string, Workflows>;
}
