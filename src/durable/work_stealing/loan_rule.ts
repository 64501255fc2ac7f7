/**
 * The work-stealing policy: which shards are lent, and when they return. `shard_loans.ts` has the protocol.
 * @module
 */

import type { ShardLoad } from "../shard/features.ts";
import { LOAN_POLL_MS, LOAN_WAIT } from "../leases/limits.ts";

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
    // Do not lend a shard whose jobs have started here. Also keep one with held workflows, because each new owner would
    // report them again.
    if (isTiedToWorker(load) || load.hasHeldCode()) continue;
    lent.push(index);
    capacity -= load.waitingSteps;
  }
  return lent;
}

/**
 * Whether a job of the shard has started on this node. Such a shard may move only to a node that has joined since this
 * node claimed it, because an earlier host may run older code.
 */
export function isTiedToWorker(load: ShardLoad): boolean {
  return load.hasStickyJobs() || load.hasBegunWork();
}

/**
 * Whether a borrowed shard is idle enough to return to its assigned node. Held workflows do not keep it here, because
 * the other node's code may be able to run them.
 */
export function mayReturn(load: ShardLoad): boolean {
  return !load.isLoading && load.waitingSteps === 0 && !load.hasBegunWork();
}

function totalWaitMs({ waitingSteps, waitedMs }: ShardLoad): number {
  return waitingSteps * waitedMs;
}

/**
 * Whether a shard's steps have waited long enough to be worth a move; see `LOAN_WAIT`.
 *
 * A worker that has long had no free permit is likely to stay full, so its steps are overdue even if they have only
 * just begun to wait. The slower the commits, the longer it must have been full, because a move then costs more.
 *
 * A shard with a long history is costly to replay. Its steps must always wait the whole time, plus one poll interval,
 * which an idle borrower would otherwise skip.
 */
function isOverdue(load: ShardLoad): boolean {
  if (load.isLoading || load.waitingSteps === 0) return false;
  const dueMs = LOAN_WAIT.minMs + LOAN_WAIT.perWorkflowMs * load.workflows;
  if (load.waitedMs >= dueMs + LOAN_POLL_MS) return true;
  const hasLongBeenFull = load.fullMs >= Math.max(dueMs, LOAN_WAIT.commits * load.commitMs);
  return (load.waitedMs >= dueMs || hasLongBeenFull) && !load.hasLongHistory();
}
