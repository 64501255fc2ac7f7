/**
 * The formats of a PostgreSQL store's tables. Each change is a new format with a migration, so that what was stored
 * opens in every later version.
 * @module
 */

import { shardOf } from "../../../keyed/shard_of.ts";
import { keyOf, kindOf } from "../../../keyed/entity_id.ts";
import { FORMAT_1 } from "./format_1.ts";
import { FORMAT_2 } from "./format_2.ts";
import { FORMAT_3 } from "./format_3.ts";
import { FORMAT_4 } from "./format_4.ts";
import { FORMAT_5, FUNCTIONS_5 } from "./format_5.ts";
import { FORMAT_6 } from "./format_6.ts";

/**
 * The statements that make format 1 in an empty schema, then those that migrate each format to the next. A change of
 * the tables adds an entry; those before it stay as they are.
 */
export const FORMATS: readonly string[] = [FORMAT_1, FORMAT_2, FORMAT_3, FORMAT_4, FORMAT_5, FORMAT_6];

/** The format that this release uses. Opening a store migrates it to this one. */
export const FORMAT_VERSION: number = FORMATS.length;

/** The database objects that every store must have, for the integrity check. Each table has a primary key. */
export const REQUIRED_OBJECTS: Readonly<Record<"table" | "function" | "index" | "trigger", readonly string[]>> = {
  table: [
    ...["store", "node", "shard", "epoch", "state", "snapshot", "event", "answered", "timer", "tell", "cursor"],
    ...["obsolete", "incoming", "release", "run", "collection", "item", "tag", "cluster_key", "replica", "inbox"],
    ...["job", "dispatcher"],
  ],
  function: [
    ...["commit_6", "read_6", "change_shards_6", "take_in", "take_in_3", "index_tags", "refuse_old_node"],
    ...["read_jobs", "take_in_6"],
    ...FUNCTIONS_5,
  ],
  index: [
    ...["event_of", "answered_until", "timer_due", "incoming_of", "run_status", "run_unfinished", "cursor_imported"],
    "run_undone",
    ...["job_of_group", "job_heads", "job_lender", "job_group_lender"],
  ],
  trigger: ["run_added", "run_changed", "run_deleted"],
};

/** Returns the id of an actor's shard, `kind/index`. */
export function shardIdOf(entityId: string, shards: number): string {
  return `${kindOf(entityId)}/${shardOf(keyOf(entityId), shards)}`;
}
