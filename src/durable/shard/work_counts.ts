/**
 * Counters for a process's metrics.
 *
 * @module
 */

/** Totals since the entities were opened. */
export class WorkCounts {
  /** The number of step attempts that were running or uncommitted when their shard was lost or closed. */
  abortedSteps = 0;
  /** The number of shards lent to nodes with spare capacity. */
  lentShards = 0;
}
