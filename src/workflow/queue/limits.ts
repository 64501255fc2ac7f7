/**
 * The limits and defaults of queues, with their reasons.
 * @module
 */

/** The maximum length of a job key or group name within an index. Longer ones are shortened with a checksum. */
export const QUEUE_ID_LENGTH_MAX = 64;

/** The most groups that a search visits: among a job's callers, and for the oldest job outside the paused groups. */
export const QUEUE_SEARCH_MAX = 100;

/** How many groups a dispatcher reads at a time, and how many jobs of one group. */
export const QUEUE_PAGE = 500;

/**
 * How many groups with waiting jobs a dispatcher keeps in memory when it has to forget some, which it does at twice
 * this number. It is also about the number of jobs that it reads ahead in all groups together. It must exceed two
 * pages, or a sweep could forget the groups that it has just found, and begin again for ever.
 */
export const QUEUE_GROUPS_KEPT = 2_000;

/**
 * If fewer than `lines` have to be read, a dispatcher reads that many of the next lines, with up to `jobs` each. Many
 * groups with short lines, which their priorities serve one after the other, would otherwise cost a read each.
 */
export const READ_AHEAD = { lines: 32, jobs: 31 } as const;

/**
 * For how long after a page of a sweep the known groups are served, if that page had only blocked groups. A sweep
 * through a million such groups would otherwise stop the queue.
 */
export const SWEEP_PAUSE_MS = 100;

/**
 * The default `concurrency` of a queue with another limit or a rate, for each worker without `maxSteps`. It bounds the
 * memory of a hanging service's jobs, and is high enough that hundreds of groups can hang without delaying the others.
 */
export const JOBS_PER_WORKER = 1_000;

/** How often a worker looks for jobs that wait for a permit. One that it finds twice in a row counts as stuck. */
export const STUCK_JOB_CHECK_MS = 250;

/** How long after it was sent a grant is overdue; see `DelayLimit`. This allows for loading its job. */
export const GRANT_DELAY_MS = 1_000;

/** The most grants that await their replies. It bounds the burst of a queue without a limit. */
export const GRANTS_IN_FLIGHT_MAX = 1_000;

/** How many journals a dispatcher has loaded ahead of their grants: half of what a process keeps of waiting jobs. */
export const PRELOADED_JOBS_MAX = 500;

/** How many groups the `busy` policy judges at a time. */
export const JUDGED_GROUPS_MAX = 100;

/**
 * How often a dispatcher on a shared store compares its memory with the table, because a node may have died before it
 * reported a commit. It reads one page of groups each time. Once a process says that a report may be lost, it reads a
 * page each `pageMs`, until it has seen all groups.
 */
export const QUEUE_AUDIT = { everyMs: 5_000, pageMs: 250 } as const;

/** How many changes of jobs a process keeps while their dispatcher is unreachable. An audit finds the others. */
export const JOB_REPORTS_MAX = 10_000;

/** How often a dispatcher adopts the limits of a reporting node. Nodes differ throughout a rolling deployment. */
export const LIMITS_ADOPTED_EVERY_MS = 1_000;

/** How many jobs in each state one query counts. That takes the store up to about 100 ms. */
export const CENSUS_PAGE = 10_000;

/**
 * Counting visits every job. So the counts of a queue with more than `jobs` are reused for `factor` times as long as
 * they took, which bounds the share of the store that a dashboard can use. After that, a reader waits `waitMs` for the
 * next counts, and otherwise gets the latest, unless they have been due for `staleMs`.
 */
export const CENSUS_REUSE = { jobs: 10_000, factor: 10, waitMs: 250, staleMs: 300_000 } as const;

/** The rows that a queue processes per turn when it expires or moves the admissions of groups. */
export const QUEUE_SWEEP_ROWS = 500;

/** How many timed pauses of groups a turn ends, and how many surplus admissions it deletes. */
export const CHORES_PER_TURN_MAX = 8;

/** The maximum number of keys, and of groups, in a queue's status: about as many as a person will read. */
export const QUEUE_SHOWN_MAX = 20;

/** The migration of the jobs of an earlier format. */
export const MIGRATION = {
  /** How many journals are asked at a time. They share their commits. */
  requestsMax: 200,
  /** Fewer jobs are migrated within a second or two, so that is not logged. */
  loggedJobsMin: 1_000,
  loggedEveryMs: 5_000,
  /** How long a status waits for the end. After that, it estimates the total of waiting jobs, and may lack others. */
  statusWaitMs: 2_000,
} as const;
