/**
 * The schedules that metrics show. A kind may have one for each user, so they are limited.
 * @module
 */

import type { ScheduleTimes } from "../../internal/reporting/instrument.ts";
import { waitAtMost } from "../../internal/waiting/delay.ts";
import { ignore } from "../../internal/waiting/ignore.ts";
import { METRICS_WAIT_MS } from "../common/limits.ts";
import { scheduleRef } from "../schedule/ref.ts";
import { workflow } from "../workflow/api/declare.ts";
import type { EntitiesCore } from "./core.ts";
import { SCHEDULES_MEASURED_MAX } from "./limits.ts";

/** The first schedules by name of each of these kinds of workflow. Those that do not answer soon are left out. */
export async function scheduleTimes(core: EntitiesCore, kinds: readonly string[]): Promise<readonly ScheduleTimes[]> {
  if (kinds.length === 0) return [];
  const found: ScheduleTimes[] = [];
  const read = async (kind: string): Promise<void> => {
    const names = await Array.fromAsync(core.schedules({ name: kind }, { limit: SCHEDULES_MEASURED_MAX }));
    await Promise.allSettled(names.map(async (name) => {
      core.needSchedules(workflow<void>(kind));
      const status = await scheduleRef(core.home, kind, name).status();
      if (status !== undefined) found.push({ kind, name, last: status.last?.scheduledAt, next: status.next });
    }));
  };
  const reads = kinds.map((kind) => read(kind).catch(ignore("A store reports its own trouble")));
  await waitAtMost(core.system.clock, METRICS_WAIT_MS, Promise.all(reads));
  return [...found];
}
