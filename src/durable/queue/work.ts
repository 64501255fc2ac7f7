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
export type Work = { readonly is: "working" | "idle"; readonly report: number; readonly isAside?: true } | ReadyWork;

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
export interface WorkCounts extends Readonly<Record<WorkState, number>> {
  /** How many of the idle ones stand aside. It is only shown, and is too high if an older node has taken some back. */
  readonly aside?: number;
}

/** The counts of a queue or a group that has stored none. */
export const NO_WORK: WorkCounts = { working: 0, idle: 0, ready: 0 };

/** The state in which a workflow is admitted. */
export const FIRST_WORK: Work = { is: "working", report: 0 };

/**
 * The state of a workflow that cannot begin where it is, and has given up its slots until it sends `rebook`. A queue
 * without a `concurrency` stores it too, because an older node then also makes that workflow wait for new slots.
 */
export const ASIDE: Work = { is: "idle", report: 0, isAside: true };

/** Whether a workflow is in the state {@linkcode ASIDE}. */
export function isAside(work: Work | undefined): boolean {
  return work?.is === "idle" && work.isAside === true;
}

/** The counts after one workflow has changed; undefined if they are all zero. */
export function recount(
  counts: WorkCounts | undefined,
  before: Work | undefined,
  after: Work | undefined,
): WorkCounts | undefined {
  const aside = Number(isAside(after)) - Number(isAside(before));
  if (before?.is === after?.is && aside === 0) return counts;
  const next = { ...counts ?? NO_WORK };
  if (aside !== 0) next.aside = (next.aside ?? 0) + aside;
  if (before !== undefined) next[before.is]--;
  if (after !== undefined) next[after.is]++;
  return next.working + next.idle + next.ready === 0 ? undefined : next;
}
