/**
 * Pieces of SQL that the store's functions share.
 * @module
 */

import { LEASE_MS } from "../../common/limits.ts";

/** A node's lease after a heartbeat. */
export const LEASE = `interval '${LEASE_MS} ms'` as string;

/** Identifies this run of the server. A promoted replica or a restored backup is another one. */
export const TIMELINE = "extract(epoch from pg_postmaster_start_time())::text";

/** What the table `tag` has in place of a kind and a tag: in an index, they may not fit beside a long key. */
export function tagHash(kind: string, tag: string): string {
  return `substr(sha256(convert_to(${kind} || '/' || ${tag}, 'UTF8')), 1, 16)`;
}

/** The start of the id of each claim that a node makes which knows collections. */
export const CLAIM_PREFIX = "3:";

/** The same for a shard of actors in memory. */
export const IN_MEMORY_PREFIX = `${CLAIM_PREFIX}memory:` as string;

/**
 * The settings of a function whose plans are made while the tables are small, and used when they are large. They leave
 * the planner nothing but lookups in an index, and the order that a query asks for decides in which one.
 */
export const FIXED_PLANS =
  `set plan_cache_mode = force_generic_plan set enable_seqscan = off set enable_bitmapscan = off
set enable_hashjoin = off set enable_mergejoin = off set enable_sort = off set jit = off`;

/**
 * An expression for every write whose success the store relies on. For that transaction it undoes two settings that the
 * program may have left on a shared connection: only a warning tells that the wait for a standby was cancelled.
 */
export const DURABLY =
  "set_config('synchronous_commit', null, true) || set_config('client_min_messages', 'warning', true)";
