/**
 * Asks the server whether a timer fits into its indexes. Only the server knows, because it compresses index entries.
 * @module
 */

import { codeOf } from "../../keyed/error_codes.ts";
import type { PostgresEngine } from "./engine.ts";
import { faultOf } from "./store_error.ts";
import { shardIdOf } from "./schema/tables.ts";

/** A trial insert that always rolls back: it fails at the insert if the key is too long, or else at the division. */
const TRIAL_INSERT_SQL = `with probe as (
  insert into cinema.timer(shard, stream, name, due_at, text) values ($1, $2, $3, 0, '')
  on conflict do nothing returning 1
) select 1 / (0 * count(*)) as "only a test of a long key" from probe`;

const DIVISION_BY_ZERO = "22012";

/** Whether a timer's entity id and name fit within the server's index size limit. Stores nothing. */
export async function canStoreTimer(engine: PostgresEngine, entityId: string, name: string): Promise<boolean> {
  try {
    await engine.ask("check a long key", TRIAL_INSERT_SQL, shardIdOf(entityId, engine.shards), entityId, name);
  } catch (error) {
    if (codeOf(error) === "key-too-long") return false;
    if (faultOf((error as Error).cause).code !== DIVISION_BY_ZERO) throw error;
  }
  return true;
}
