/**
 * Reads the `job` table of a PostgreSQL store.
 * @module
 */

import { censusFrom, censusSql, jobFrom, storedName } from "../job_sql.ts";
import type { CensusRequest, JobCensus, JobState, StoredJob } from "../jobs.ts";
import { arrayOf } from "./arrays.ts";
import type { PostgresEngine } from "./engine.ts";
import { READ_JOBS } from "./schema/jobs.ts";

/** The arguments of the SQL function `read_jobs`. */
export interface JobQuery {
  readonly query: "groups" | "states" | "lender" | "groupLender" | "heads";
  readonly kind: string;
  readonly states?: readonly JobState[];
  readonly names?: readonly (string | undefined)[];
  readonly afterPriority?: number;
  readonly limit?: number;
}

const [COUNT_KIND, COUNT_GROUP] = ["$5::text = ''", "group_name = $5::text"].map((condition) =>
  censusSql({
    jobs: `cinema.job where kind = $1 and ${condition}`,
    named: "select unnest($2::text::text[])",
    largest: "$3::text::int",
    oldest: "$4::text::int",
  })
);

const bits: DataView = new DataView(new ArrayBuffer(8));

export async function readJobs(engine: PostgresEngine, request: JobQuery): Promise<StoredJob[]> {
  const { query, kind, states = [], names = [], afterPriority = 0, limit = 0 } = request;
  const values = [query, kind, arrayOf(states), arrayOf(names.map(storedName)), afterPriority, limit];
  const rows = await engine.askInCategory("reads", "read a queue", READ_JOBS, ...values);
  return rows.map(sentJobFrom);
}

/** Reads the columns `SENT_JOB_FIELDS`. */
export function sentJobFrom([state, group, priority, ...rest]: readonly unknown[]): StoredJob {
  bits.setBigUint64(0, BigInt(`0x${priority}`));
  return jobFrom([state, group, bits.getFloat64(0), ...rest]);
}

export async function countJobs(
  engine: PostgresEngine,
  { kind, group }: { readonly kind: string; readonly group: string | undefined },
  { named, largest, oldest }: CensusRequest,
): Promise<JobCensus> {
  const values = [kind, arrayOf(named.map(storedName)), largest, oldest, storedName(group)];
  return censusFrom(await engine.ask("count jobs", group === undefined ? COUNT_KIND! : COUNT_GROUP!, ...values));
}
