/**
 * What a queue knows of the workflows that count for its `concurrency`.
 *
 * ```text
 * admitted ─▶ working ─ its steps stop ─▶ idle ─ a step or a retry is due ─▶ ready ─┐
 *                ▲──────────────────────── the queue allows it ─────────────────────┘
 * ```
 *
 * Only the queue makes a workflow `working`, and only the workflow ends that. Each side stores a change together with
 * its tell to the other, so the queue may count one too many for a moment, but never one too few. A workflow keeps its
 * slots of `limit` and `groupLimit` in all three states.
 * @module
 */

/** The names are stored. */
export type WorkState = "working" | "idle" | "ready";

/** The state of one workflow. `report` is the number of its latest report, by which late tells are recognized. */
export type Work = { readonly is: "working" | "idle"; readonly report: number } | ReadyWork;

/** The state of a workflow that waits to work again. Times are in ms since 1970. */
export interface ReadyWork {
  readonly is: "ready";
  readonly report: number;
  readonly since: number;
  /** It has its place in the queue as if it had started at this time. */
  readonly placeAt: number;
  /** Whether it waits to make a retry that will count for the rate. */
  readonly isRated?: true | undefined;
}

/** How many workflows of a queue or a group are in each state. */
export type WorkCounts = Readonly<Record<WorkState, number>>;

/** The counts of a queue or a group that has stored none. */
export const NO_WORK: WorkCounts = { working: 0, idle: 0, ready: 0 };

/** The state in which a workflow is admitted. */
export const FIRST_WORK: Work = { is: "working", report: 0 };

/** The counts after one workflow has changed; undefined if they are all zero. */
export function recount(
  counts: WorkCounts | undefined,
  before: Work | undefined,
  after: Work | undefined,
): WorkCounts | undefined {
  if (before?.is === after?.is) return counts;
  const next = { ...counts ?? NO_WORK };
  if (before !== undefined) next[before.is]--;
  if (after !== undefined) next[after.is]++;
  return next.working + next.idle + next.ready === 0 ? undefined : next;
}
