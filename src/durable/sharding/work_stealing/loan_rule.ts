/**
 * The work-stealing policy: which shards are lent, and when they return. `shard_loans.ts` has the protocol.
 * @module
 */

import type { ShardLoad } from "../../host/features.ts";
import { LOAN_POLL_MS, LOAN_WAIT } from "../limits.ts";

/**
 * Selects the shards to lend to a node that can run `capacity` more steps. Shards with the highest total wait go first,
 * because a shard with many jobs that is left on a small worker would run them sequentially.
 */
export function shardsToLend(loads: ReadonlyMap<number, ShardLoad>, capacity: number): readonly number[] {
  const overdue = [...loads].filter(([, load]) => isOverdue(load)).sort(([, a], [, b]) =>
    totalWaitMs(b) - totalWaitMs(a)
  );
  const lent: number[] = [];
  for (const [index, load] of overdue) {
    if (capacity <= 0) break;
    // Keep shards with started jobs, and those with held workflows, which each new owner would report again.
    if (isTiedToWorker(load) || load.hasHeldCode()) continue;
    lent.push(index);
    capacity -= load.waitingSteps;
  }
  return lent;
}

/** Whether a job has started on this node. Its shard may then move only to a node that joined after it arrived. */
export function isTiedToWorker(load: ShardLoad): boolean {
  return load.hasStickyJobs() || load.hasBegunWork();
}

/** Whether a borrowed shard is idle enough to return. Held workflows may go: the other node's code may run them. */
export function mayReturn(load: ShardLoad): boolean {
  return !load.isLoading && load.waitingSteps === 0 && !load.hasBegunWork();
}

function totalWaitMs({ waitingSteps, waitedMs }: ShardLoad): number {
  return waitingSteps * waitedMs;
}

/**
 * Whether a shard's steps have waited long enough for a move. A worker that has long been full is likely to stay full,
 * so the steps count as waiting since then, unless slow commits make the move costly. A long history is costly to
 * replay, so its shard always waits the whole time, and also for the poll that an idle borrower skips.
 */
function isOverdue(load: ShardLoad): boolean {
  if (load.isLoading || load.waitingSteps === 0) return false;
  const dueMs = LOAN_WAIT.minMs + LOAN_WAIT.perWorkflowMs * load.workflows;
  if (load.waitedMs >= dueMs + LOAN_POLL_MS) return true;
  const hasLongBeenFull = load.fullMs >= Math.max(dueMs, LOAN_WAIT.commits * load.commitMs);
  return (load.waitedMs >= dueMs || hasLongBeenFull) && !load.hasLongHistory();
}
