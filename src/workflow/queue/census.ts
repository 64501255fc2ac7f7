/**
 * Counts the jobs of a queue in pages. One query for a million jobs would take seconds, during which a SQLite store
 * commits nothing, and after which a PostgreSQL store gives up.
 * @module
 */

import {
  type CensusRequest,
  type JobCensus,
  jobCountOf,
  type JobCounts,
  type JobPosition,
  type JobStore,
  NO_JOBS,
  selectGroups,
} from "../../store/jobs.ts";
import { CENSUS_PAGE } from "./limits.ts";

/** The jobs to count: those of a kind, or only those of one group. */
export interface CensusScope {
  readonly store: JobStore;
  readonly kind: string;
  readonly group?: string | undefined;
  readonly pageSize?: number;
  /** Called with the counts so far, if a further page follows. */
  readonly onPage?: (census: JobCensus) => void;
}

/** Counts jobs. A result of one page is a snapshot. Any other can miss a job that has moved, or count it twice. */
export async function takeCensus(scope: CensusScope, request: CensusRequest): Promise<JobCensus> {
  const { store, kind, group, pageSize: limit = CENSUS_PAGE } = scope;
  const [first, last] = group === undefined ? [] : [edgeOf(group, -1), edgeOf(group, 1)];
  let census: JobCensus = { total: NO_JOBS, groupCount: 0, groups: new Map() };
  for (let after = first;;) {
    const [end] = await store.jobAt(kind, after, limit);
    const isLast = end === undefined || end.group !== (group ?? end.group);
    const upTo = isLast ? last : end;
    // The groups at the edges of a page can have further jobs in other pages.
    const named = [...request.named, ...[after, upTo].flatMap((edge) => edge?.group ?? [])];
    const page = await store.countJobs(kind, { after, upTo, limit }, { ...request, named });
    census = merge(census, page, { ...request, named });
    if (isLast) return census;
    scope.onPage?.(census);
    after = end;
  }
}

/** The position before all jobs of a group, or after them. */
function edgeOf(group: string, sign: -1 | 1): JobPosition {
  return { group, priority: sign * Number.MAX_VALUE, place: sign * Number.MAX_SAFE_INTEGER, serial: 0 };
}

function merge(earlier: JobCensus, page: JobCensus, request: CensusRequest): JobCensus {
  const groups = new Map(earlier.groups);
  let groupCount = earlier.groupCount + page.groupCount;
  for (const [name, counts] of page.groups) {
    const before = groups.get(name) ?? NO_JOBS;
    if (jobCountOf(before) > 0 && jobCountOf(counts) > 0) groupCount--;
    groups.set(name, sum(before, counts));
  }
  return { total: sum(earlier.total, page.total), groupCount, groups: selectGroups(groups, request) };
}

function sum(a: JobCounts, b: JobCounts): JobCounts {
  const since = Math.min(a.since ?? Infinity, b.since ?? Infinity);
  return {
    delayed: a.delayed + b.delayed,
    waiting: a.waiting + b.waiting,
    working: a.working + b.working,
    idle: a.idle + b.idle,
    ready: a.ready + b.ready,
    aside: a.aside + b.aside,
    lenders: new Set([...a.lenders, ...b.lenders]),
    since: since === Infinity ? undefined : since,
  };
}
