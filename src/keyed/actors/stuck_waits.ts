/** Logs the long waits of an exclusive kind. No timeout ends these waits, so the log has to name their cause. */

import type { ClockTimer } from "../../base/clock.ts";
import { scheduleInBackground } from "../../base/waiting/background_timer.ts";
import { runtimeOf } from "../../actor/system.ts";
import type { KeyedContext } from "../router.ts";

/** How long a wait lasts before it counts as stuck. That is when an ask with the default timeout fails. */
export const STUCK_MS = 5_000;

/** Logs every `STUCK_MS` that the keys of a kind wait for what `describeWait` returns, if anything, until cancelled. */
export function logWhileStuck(
  { clock, system }: KeyedContext,
  kind: string,
  describeWait: () => string | undefined,
): ClockTimer {
  let timer = scheduleInBackground(clock, STUCK_MS, log);
  function log(): void {
    const awaited = describeWait();
    const message = `Keys of "${kind}" wait for ${awaited}`;
    if (awaited !== undefined) runtimeOf(system).reports.warn({ code: "shard-stuck", subject: kind, message }, message);
    timer = scheduleInBackground(clock, STUCK_MS, log);
  }
  return { cancel: () => timer.cancel() };
}
