/**
 * Counts of what has happened to the work of a process, for its metrics.
 * @module
 */

/** Totals since the entities were opened. */
export class WorkCounts {
  /** Attempts of steps that were running, or whose end was not stored, when their shard was lost or closed. */
  abortedSteps = 0;
  /** Shards that went to a node with a free permit. */
  lentShards = 0;
}
