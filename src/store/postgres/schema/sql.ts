/**
 * Pieces of SQL that the store's functions share.
 * @module
 */

import { LEASE_MS } from "../../../keyed/limits.ts";

/** How long a node's lease lasts after a heartbeat, as a SQL interval. */
export const LEASE_INTERVAL = `interval '${LEASE_MS} ms'` as string;

/** SQL for the server's start time, which differs after a restart, failover or restore. */
export const START_TIME = "extract(epoch from pg_postmaster_start_time())::text";

/**
 * SQL for the position in the write-ahead log at which the server's latest recovery ended. It is null if there was no
 * recovery, and on a standby, whose position advances all the time.
 */
export const RECOVERY_END = "case when not pg_is_in_recovery() then pg_last_wal_replay_lsn() end";

/**
 * SQL for the _timeline_: the start time, a space, and the end of the latest recovery. The start time alone is not
 * enough, because a server keeps it when it recovers from the crash of one of its processes.
 */
export const TIMELINE = `format('%s %s', ${START_TIME}, ${RECOVERY_END})` as string;

/** SQL for the id of the backend, which is the server's process that runs the statement. */
export const BACKEND_PID = "pg_backend_pid()::text";

/** SQL that hashes a kind and a tag for the `tag` table. Unhashed, they may not fit in an index with a long key. */
export function tagHash(kind: string, tag: string): string {
  return `substr(sha256(convert_to(${kind} || '/' || ${tag}, 'UTF8')), 1, 16)`;
}

/** The prefix of claim ids for shards of in-memory (non-durable) actors. */
export const IN_MEMORY_PREFIX = "memory:";

/**
 * Planner settings for functions whose plans are cached while the tables are small, and reused when they are large.
 * They force index lookups, and a query's `order by` determines which index is used.
 */
export const FIXED_PLANS =
  `set plan_cache_mode = force_generic_plan set enable_seqscan = off set enable_bitmapscan = off
set enable_hashjoin = off set enable_mergejoin = off set enable_sort = off set jit = off`;

/**
 * A SQL expression to include in every write that must be durable. For the current transaction, it overrides two
 * settings that the application may have changed: `synchronous_commit` and `client_min_messages`. The second matters
 * because the server reports a cancelled wait for a standby only as a warning.
 */
export const DURABLE_COMMIT_SQL =
  "set_config('synchronous_commit', null, true) || set_config('client_min_messages', 'warning', true)";
