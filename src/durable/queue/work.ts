/**
 * The states of the workflows that count toward a queue's `concurrency` limit.
 *
 * ```text
 * admitted ─▶ working ─ its steps stop ─▶ idle ─ a step or a retry is due ─▶ ready ─┐
 *                ▲──────────────────────── the queue allows it ─────────────────────┘
 * ```
 *
 * Only the queue moves a workflow into `working`, and only the workflow leaves that state. Each side commits a change
 * together with its message to the other, so the queue may briefly overcount, but never undercounts. A workflow keeps
 * its `limit` and `groupLimit` slots in all three states.
 * @module
 */

/** The state of a workflow under a `concurrency` limit. The values are stored, so they must not be renamed. */
export type WorkState = "working" | "idle" | "ready";

/** The state of one workflow. `report` is the sequence number of its latest update, to detect stale messages. */
export type Work = { readonly is: "working" | "idle"; readonly report: number; readonly isAside?: true } | ReadyWork;

/** The state of a workflow that is waiting for a slot to resume. Times are in Unix milliseconds. */
export interface ReadyWork {
  readonly is: "ready";
  readonly report: number;
  readonly since: number;
  /** The workflow is ordered in the queue as if it had started at this time. */
  readonly placeAt: number;
  /** Whether the workflow is waiting to retry a step, which will count against the rate limit. */
  readonly isRated?: true | undefined;
}

/** How many workflows of a queue or a group are in each state. */
export interface WorkCounts extends Readonly<Record<WorkState, number>> {
  /**
   * How many idle workflows are postponed. For display only: the count is too high if an older node has requeued some
   * of them.
   */
  readonly aside?: number;
}

/** The default for a queue or a group that has no stored counts. */
export const ZERO_WORK_COUNTS: WorkCounts = { working: 0, idle: 0, ready: 0 };

/** The initial state of a newly admitted workflow. */
export const INITIAL_WORK: Work = { is: "working", report: 0 };

/**
 * The state of a postponed workflow: it cannot start on its node, and has released its slots until it sends `rebook`. A
 * queue without a `concurrency` stores it too, so that an older node also makes the workflow wait for new slots.
 */
export const POSTPONED_WORK: Work = { is: "idle", report: 0, isAside: true };

export function isPostponed(work: Work | undefined): boolean {
  return work?.is === "idle" && work.isAside === true;
}

/** Returns the counts after one workflow has changed state, or undefined if they are all zero. */
export function updatedWorkCounts(
  counts: WorkCounts | undefined,
  before: Work | undefined,
  after: Work | undefined,
): WorkCounts | undefined {
  const aside = Number(isPostponed(after)) - Number(isPostponed(before));
  if (before?.is === after?.is && aside === 0) return counts;
  const next = { ...counts ?? ZERO_WORK_COUNTS };
  if (aside !== 0) next.aside = (next.aside ?? 0) + aside;
  if (before !== undefined) next[before.is]--;
  if (after !== undefined) next[after.is]++;
  return next.working + next.idle + next.ready === 0 ? undefined : next;
}
