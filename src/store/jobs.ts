/**
 * The `job` table: one row for each unfinished workflow of a queue. Only the commits of its journal write a row, and
 * the queue's dispatcher reads the rows of all shards.
 * @module
 */

import { compareText } from "../keyed/key_range.ts";

/** The states of a job that has begun, and so counts toward `limit` and `groupLimit`. */
export const ADMITTED_STATES = ["working", "idle", "ready", "aside"] as const;

/**
 * Where a job stands in its queue. The values are stored.
 *
 * ```text
 * delayed ─▶ new ─▶ waiting ─ grant ─▶ working ─ its steps stop ─▶ idle ─ a step is due ─▶ ready ─┐
 *                      ▲                │   ▲──────────────────────── grant ──────────────────────┘
 *                      └──── aside ◀────┘ postponed by a draining shard
 * ```
 *
 * A job is `new` until the queue's `busy` policy has accepted it. Only a grant makes a job `working`.
 */
export type JobState = "delayed" | "new" | "waiting" | typeof ADMITTED_STATES[number];

export const JOB_STATES: readonly JobState[] = ["delayed", "new", "waiting", ...ADMITTED_STATES];

/** Identifies one content of a job's row. Later contents of a key compare higher; see {@linkcode compareVersions}. */
export interface JobVersion {
  /** When the run became due, as Unix time in milliseconds. It rises with each run of a key. */
  readonly run: number;
  /** Counts the changes of the row within its run. */
  readonly version: number;
}

/** What a journal stores about its job. The field names are stored in histories. */
export interface JobRow extends JobVersion {
  readonly state: JobState;
  readonly group: string;
  readonly priority: number;
  /**
   * If `ready`, the job is ordered as if it had started at this time. Before its first slot, it is the order of its
   * start, which is negative for a job from an earlier format.
   */
  readonly place?: number | undefined;
  /** Only if `ready`: since when, as Unix time in milliseconds. */
  readonly since?: number | undefined;
  /** The id of the nearest caller of the same kind, whose slot of `limit` the job may share. */
  readonly lender?: string | undefined;
  /** The id of the nearest caller in the same group, whose slot of `groupLimit` the job may share. */
  readonly groupLender?: string | undefined;
  /** Whether the next grant counts toward the rates. A `working` job with this flag asks for such a grant. */
  readonly isRated?: true | undefined;
  /** Whether the `busy` policy has told the job to end. */
  readonly isDismissed?: true | undefined;
}

/** What a grant says about the rates of its job. The field names are stored. */
export interface GrantedRate {
  /** When the rates counted the job, as Unix time in ms. It is absent if they did not, or the job has waited since. */
  readonly countedAt?: number | undefined;
}

/** A row of the `job` table. */
export interface StoredJob extends JobRow {
  readonly key: string;
  /**
   * The store numbers the jobs in the order of their commits. A job keeps its number, unless its `run` changes or it
   * was `delayed`.
   */
  readonly serial: number;
}

/** A position among the waiting jobs of a kind, by priority and then by group. Only the store knows how groups sort. */
export interface JobHead {
  readonly priority: number;
  /** Undefined for the position before all groups. */
  readonly group: string | undefined;
}

/** The two slots that a job may share with a caller, by the field that names the caller. */
export const LENDERS = ["lender", "groupLender"] as const;
export type LenderField = typeof LENDERS[number];

/** The jobs of a group, or of a whole kind, by state. */
export interface JobCounts extends Readonly<Record<Exclude<JobState, "new">, number>> {
  /** The ids of the callers whose slots admitted jobs share. */
  readonly lenders: ReadonlySet<string>;
  /** Since when the oldest job that wants a slot has waited, as Unix time in milliseconds. */
  readonly since: number | undefined;
}

export const NO_JOBS: JobCounts = {
  ...{ delayed: 0, waiting: 0, working: 0, idle: 0, ready: 0, aside: 0 },
  lenders: new Set(),
  since: undefined,
};

/** A position among the jobs of a kind, by group and then in the order of the queue. */
export type JobPosition = Pick<StoredJob, "group" | "priority" | "place" | "serial">;

/** The jobs between two positions. An undefined position sets no bound. */
export interface JobRange {
  readonly after: JobPosition | undefined;
  readonly upTo: JobPosition | undefined;
  /** A store may leave out the jobs beyond this number in each state. */
  readonly limit: number;
}

/** A census of the jobs of a kind. `waiting` includes the `new` jobs. */
export interface JobCensus {
  readonly total: JobCounts;
  /** How many groups have a job. */
  readonly groupCount: number;
  /** Those of the groups that were asked for, that have the most jobs, or that have the oldest. */
  readonly groups: ReadonlyMap<string, JobCounts>;
}

/** Which groups a census has, besides the named ones. */
export interface CensusRequest {
  readonly named: readonly string[];
  /** How many of the groups with the most jobs. */
  readonly largest: number;
  /** How many of the groups with the oldest jobs that want a slot. */
  readonly oldest: number;
}

/**
 * Reads the `job` table across all shards. Each call reads one snapshot. Jobs are ordered by priority, `place` and
 * `serial`. The cost of a read depends only on its result, or on the number that it is asked to visit.
 */
export interface JobStore {
  /** The first `limit` jobs of each of the groups in each of the states. */
  jobsOfGroups(kind: string, states: readonly JobState[], groups: readonly string[], limit: number): JobRead;
  /** The first `limit` of each group's `ready` jobs whose priority is above `priority`. */
  readyJobsAbove(kind: string, priority: number, groups: readonly string[], limit: number): JobRead;
  /** Up to `limit` jobs in each of the states, from any groups. */
  jobsInStates(kind: string, states: readonly JobState[], limit: number): JobRead;
  /** The first waiting job that names each of the `ids` in `field`. */
  sharers(kind: string, field: LenderField, ids: readonly string[]): JobRead;
  /** The next `limit` distinct pairs of priority and group that have a job in `state`. */
  jobHeads(kind: string, state: JobState, after: JobHead, limit: number): Promise<readonly JobHead[]>;
  /** Those of the kinds that have a job in any of the states. */
  kindsWithJobs(kinds: readonly string[], states: readonly JobState[]): Promise<readonly string[]>;
  /** The first job after a position that is the `count`th of its state, if there is one. */
  jobAt(kind: string, after: JobPosition | undefined, count: number): JobRead;
  countJobs(kind: string, range: JobRange, request: CensusRequest): Promise<JobCensus>;
}

/** A limit that no read reaches, and that fits into the integers of each store. */
export const ALL_JOBS: number = 2 ** 31 - 1;

export type JobRead = Promise<readonly StoredJob[]>;

/** The period in which one dispatcher grants the slots of a kind. The table `dispatcher` has the latest. */
export interface Term {
  readonly kind: string;
  readonly id: string;
}

export function compareVersions(a: JobVersion, b: JobVersion): number {
  return a.run - b.run || a.version - b.version;
}

/** Orders jobs as a {@linkcode JobStore} does. */
export function compareJobs(a: StoredJob, b: StoredJob): number {
  return a.priority - b.priority || (a.place ?? 0) - (b.place ?? 0) || a.serial - b.serial;
}

export function isAdmitted(state: JobState | undefined): boolean {
  return ADMITTED_STATES.includes(state as never);
}

/** How many jobs want a slot. */
export function backlogOf({ waiting, ready, aside }: JobCounts): number {
  return waiting + ready + aside;
}

/** How many jobs there are in all states. */
export function jobCountOf(counts: JobCounts): number {
  return backlogOf(counts) + counts.working + counts.idle + counts.delayed;
}

/** The groups that a census has. */
export function selectGroups(
  groups: Iterable<readonly [string, JobCounts]>,
  { named, largest, oldest }: CensusRequest,
): Map<string, JobCounts> {
  const all = [...groups].sort(([a], [b]) => compareText(a, b));
  const listed = all.filter(([, counts]) => jobCountOf(counts) > 0);
  const waiting = listed.filter(([, { since }]) => since !== undefined);
  return new Map([
    ...all.filter(([name]) => named.includes(name)),
    ...listed.toSorted(([, a], [, b]) => jobCountOf(b) - jobCountOf(a)).slice(0, largest),
    ...waiting.sort(([, a], [, b]) => a.since! - b.since!).slice(0, oldest),
  ]);
}
