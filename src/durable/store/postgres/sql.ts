/**
 * Pieces of SQL that the store's functions share.
 * @module
 */

import { LEASE_MS } from "../../limits.ts";

/** A node's lease after a heartbeat. */
export const LEASE = `interval '${LEASE_MS} ms'` as string;

/** Identifies this run of the server. A promoted replica or a restored backup is another one. */
export const TIMELINE = "extract(epoch from pg_postmaster_start_time())::text";

/**
 * The settings of a function whose plans are made while the tables are small, and used when they are large. They leave
 * the planner nothing but lookups in an index, and the order that a query asks for decides in which one.
 */
export const FIXED_PLANS =
  `set plan_cache_mode = force_generic_plan set enable_seqscan = off set enable_bitmapscan = off
set enable_hashjoin = off set enable_mergejoin = off set enable_sort = off set jit = off`;

/** Called by every write whose success the store relies on. */
export const DURABLE_FUNCTION =
  `-- Undoes, for this transaction, settings that a program may have left on a shared connection.
create function cinema.require_durability() returns void language plpgsql as $durability$
begin
  set local synchronous_commit to default;
  -- Only a warning tells that the wait for a standby was cancelled.
  set local client_min_messages to warning;
end $durability$;`;
