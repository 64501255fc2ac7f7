/**
 * Finds the scheduled times whose workflows have ended, so that a backfill does not count them as waiting.
 * @module
 */

import type { RouterContext } from "../../durable/shard/entity_router.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import { PAGE_ROWS } from "../../keyed/limits.ts";

/** The parts of the store that a schedule reads. */
export type RunReader = Pick<RouterContext, "storedKeys" | "storeOf">;

/** Bounds the read, because triggered runs lie among the scheduled ones. A run that is missed still runs only once. */
const PAGES_MAX = 10;

/**
 * Returns those of the `wanted` keys whose workflows have ended. A stored key alone may be an early message for a
 * workflow that has not started, so the rows of the `run` table decide.
 *
 * @param wanted In the order of the keys, which all have the `prefix` and come after `after`.
 */
export async function endedRunsAmong(
  { storedKeys, storeOf }: RunReader,
  kind: string,
  wanted: readonly string[],
  { prefix, after }: { readonly prefix: string; readonly after: string },
): Promise<Set<string>> {
  const last = wanted.at(-1) ?? "";
  const isWanted = new Set(wanted);
  const hasEnded = new Map<string, boolean>();
  for (let pages = 0; pages < PAGES_MAX && after < last; pages++) {
    const keys = await storedKeys(kind, { prefix, after, limit: PAGE_ROWS });
    for (const key of keys) {
      if (isWanted.has(key) && !hasEnded.has(key)) {
        for (const row of await storeOf(entityIdOf(kind, key)).journals(kind, after)) {
          hasEnded.set(row.key, row.hasEnded);
        }
      }
      after = key;
    }
    if (keys.length < PAGE_ROWS) break;
  }
  return new Set(wanted.filter((key) => hasEnded.get(key)));
}
