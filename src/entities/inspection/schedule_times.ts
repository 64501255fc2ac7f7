/**
 * Reads schedules for the observer and metrics. A kind may have one per user, so nothing here reads them all.
 * @module
 */

import type { ScheduleTimes } from "../../actor/runtime/reporting/instrument.ts";
import { waitAtMost } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { PAGE_ROWS } from "../../keyed/limits.ts";
import { METRICS_WAIT_MS } from "../../workflow/limits.ts";
import type { EntityRouter } from "../../durable/shard/entity_router.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import type { EntitiesCore } from "../core.ts";
import { SCHEDULES_MEASURED_MAX } from "../limits.ts";
import { SCHEDULE_KIND } from "../../store/turn.ts";

/** Returns the workflow kinds that have stored schedules. */
export async function scheduledKinds(router: EntityRouter): Promise<readonly string[]> {
  const kinds = new Set<string>();
  let after: string | undefined;
  while (true) {
    const keys = await router.keys(SCHEDULE_KIND, { prefix: "", after, limit: PAGE_ROWS });
    for (const key of keys) kinds.add(kindOf(key));
    if (keys.length < PAGE_ROWS) return [...kinds];
    // "0" is the character after "/", so this skips the other schedules of the last kind.
    after = `${kindOf(keys.at(-1)!)}0`;
  }
}

/** Returns the last and next run times of each kind's first schedules by name, omitting those that reply slowly. */
export async function scheduleTimes(core: EntitiesCore, kinds: readonly string[]): Promise<readonly ScheduleTimes[]> {
  if (kinds.length === 0) return [];
  const found: ScheduleTimes[] = [];
  const read = async (kind: string): Promise<void> => {
    const names = await Array.fromAsync(core.schedules({ name: kind }, { limit: SCHEDULES_MEASURED_MAX }));
    await Promise.allSettled(names.map(async (name) => {
      const status = await core.view.schedule({ name: kind }, name).status();
      if (status !== undefined) found.push({ kind, name, last: status.last?.scheduledAt, next: status.next });
    }));
  };
  const reads = kinds.map((kind) => read(kind).catch(ignore("A store reports its own trouble")));
  await waitAtMost(core.system.clock, METRICS_WAIT_MS, Promise.all(reads));
  return [...found];
}
