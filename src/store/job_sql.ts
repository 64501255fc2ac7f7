/**
 * What the two SQL stores share of the `job` table: the encoding of its rows, and the query that counts them.
 * @module
 */

import {
  ADMITTED_STATES,
  type JobCensus,
  type JobCounts,
  type JobPosition,
  type JobRow,
  type JobState,
  type StoredJob,
} from "./jobs.ts";
import { keyOf } from "../keyed/entity_id.ts";

/** The columns that a journal writes, in the order of {@linkcode jobValuesOf}. */
export const JOB_COLUMNS: readonly string[] = [
  ...["state", "group_name", "priority", "place", "run", "version", "since", "lender", "group_lender", "flags"],
];

/** The columns that {@linkcode jobFrom} reads. */
export const JOB_FIELDS: string = [...JOB_COLUMNS, "serial", "stream"].join(", ");

const RATED = 1;
const DISMISSED = 2;

/** A user's name as a column has it. As JSON, it has no tab, line break, `\0` or lone surrogate. None is empty. */
export function storedName(name: string | undefined): string {
  return name === undefined ? "" : JSON.stringify(name);
}

export function jobValuesOf(job: JobRow): (string | number)[] {
  const { state, group, priority, place = 0, run, version, since = run, lender, groupLender } = job;
  const flags = (job.isRated ? RATED : 0) | (job.isDismissed ? DISMISSED : 0);
  const lenders = [storedName(lender), storedName(groupLender)];
  return [state, storedName(group), priority, place, run, version, since, ...lenders, flags];
}

/** Reads the columns {@linkcode JOB_FIELDS}. */
export function jobFrom(row: readonly unknown[]): StoredJob {
  const [state, group, priority, place, run, version, since, lender, groupLender, flags, serial, entityId] = row;
  const isReady = state === "ready";
  return {
    key: keyOf(entityId as string),
    serial: Number(serial),
    state: state as JobState,
    group: JSON.parse(group as string),
    priority: Number(priority),
    place: isReady || Number(place) !== 0 ? Number(place) : undefined,
    run: Number(run),
    version: Number(version),
    since: isReady ? Number(since) : undefined,
    lender: lender === "" ? undefined : JSON.parse(lender as string),
    groupLender: groupLender === "" ? undefined : JSON.parse(groupLender as string),
    isRated: Number(flags) & RATED ? true : undefined,
    isDismissed: Number(flags) & DISMISSED ? true : undefined,
  };
}

/** The columns by which a {@linkcode JobPosition} is compared. */
export const JOB_POSITION = "group_name, priority, place, serial";

/** The values of {@linkcode JOB_POSITION}. Without a position, they lie before or after all jobs, as `end` says. */
export function positionValuesOf(position: JobPosition | undefined, end: "first" | "last"): (string | number)[] {
  // A stored name begins with a quote.
  if (position === undefined) return [end === "first" ? "" : "~", 0, 0, 0];
  return [storedName(position.group), position.priority, position.place ?? 0, position.serial];
}

/** SQL expressions for the inputs of {@linkcode censusSql}. */
export interface CensusSources {
  /** A table with a `where` clause, which selects the jobs to count. */
  readonly jobs: string;
  /** A query for the stored names of the groups that are asked for. */
  readonly named: string;
  readonly largest: string;
  readonly oldest: string;
  /** The aggregate that joins the distinct values of a column with commas. */
  readonly distinct: (column: string) => string;
}

/** The number of columns that {@linkcode censusSql} selects. */
export const CENSUS_COLUMNS = 10;

/** The query that {@linkcode censusFrom} reads. The row without a group name has the totals. */
export function censusSql({ jobs, named, largest, oldest, distinct }: CensusSources): string {
  const states = ["delayed", "waiting", ...ADMITTED_STATES];
  const counted = (state: string): string => state === "waiting" ? "'new', 'waiting'" : `'${state}'`;
  const isAdmitted = `state in ('${ADMITTED_STATES.join("', '")}')`;
  return `with counts as (select group_name,
      ${states.map((state) => `count(*) filter (where state in (${counted(state)})) as ${state}`).join(", ")},
      min(since) filter (where state in ('new', 'waiting', 'ready', 'aside')) as since from ${jobs} group by group_name),
    sharing as (select group_name, lender, group_lender from ${jobs} and lender <> '' and ${isAdmitted}),
    lent as (select group_name, ${distinct("group_lender")} as ids from sharing where group_lender <> '' group by 1)
    select '', ${states.map((state) => `coalesce(sum(${state}), 0)`).join(", ")}, min(since),
      (select coalesce(${distinct("lender")}, '') from sharing), (select count(*) from counts) from counts
    union all select group_name, ${states.join(", ")}, since, coalesce(ids, ''), 1 from (
        select * from counts where group_name in (${named})
        union select * from (select * from counts order by ${states.join(" + ")} desc, 1 limit ${largest}) as largest
        union select * from (select * from counts where since is not null order by since, 1 limit ${oldest}) as oldest
      ) as shown left join lent using (group_name)`;
}

export function censusFrom(rows: readonly (readonly unknown[])[]): JobCensus {
  const total = rows.find(([name]) => name === "")!;
  const groups = rows.filter((row) => row !== total).map((row) => [JSON.parse(`${row[0]}`), countsFrom(row)] as const);
  return { total: countsFrom(total), groupCount: Number(total.at(-1)), groups: new Map(groups) };
}

function countsFrom(
  [, delayed, waiting, working, idle, ready, aside, since, lenders]: readonly unknown[],
): JobCounts {
  return {
    delayed: Number(delayed),
    waiting: Number(waiting),
    working: Number(working),
    idle: Number(idle),
    ready: Number(ready),
    aside: Number(aside),
    lenders: new Set(JSON.parse(`[${lenders}]`)),
    since: since === null || since === "" ? undefined : Number(since),
  };
}
