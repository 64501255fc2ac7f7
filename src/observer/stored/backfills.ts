/**
 * What a backfill would do, for its confirmation.
 * @module
 */

import { RuleTimes, SCHEDULED_RUNS_MAX, type ScheduleStatus, workflow } from "../../entities/spi.ts";
import { unixMs } from "../../actor/spi.ts";
import { READ_TIMEOUT_MS } from "../limits.ts";
import type { BackfillDocument } from "./documents.ts";
import type { KindFinder } from "./inventory.ts";
import { quoted, type RequestFields, RouteError, straySpaceIn, withHint } from "./query.ts";

/** The parameters that describe a backfill. */
export const BACKFILL_NAMES: readonly string[] = ["kind", "schedule", "from", "to"];

/** What each overlap policy does to the regular runs that are due during a backfill. */
const EFFECTS: Readonly<Record<ScheduleStatus["busy"], string | undefined>> = {
  skip: "Regular runs are skipped until these runs have ended, one after the other.",
  wait: "Regular runs wait until these runs have ended, one after the other.",
  replace: "The next regular run cancels or drops those of these runs that have not ended by then.",
  allow: undefined,
};

/** Reads `backfill.json`. Refuses a range that has no past scheduled time, or too many. */
export async function planBackfill(inventory: KindFinder, query: RequestFields): Promise<BackfillDocument> {
  const kind = await inventory.scheduledKind(query.required("kind"));
  const name = query.required("schedule");
  const now = unixMs();
  query.required("from");
  const from = Math.max(0, query.time("from", now)!);
  const to = query.endTime("to", now) ?? now;
  const range = `from ${new Date(from).toJSON()} to ${new Date(to).toJSON()}`;
  if (from > to) throw new RouteError(400, `Cannot backfill ${range}: the range ends before it begins`);
  const refusal = (why: string, hint?: string) =>
    new RouteError(409, withHint(`Cannot backfill the schedule ${quoted(name)}: ${why}`, hint));
  const status = await kind.view.schedule(workflow(kind.name), name).status({ timeout: READ_TIMEOUT_MS });
  if (status === undefined) throw refusal("it does not exist", straySpaceIn("name", name));
  const { timeZone, busy, next } = status;
  const times = new RuleTimes(status, timeZone).between(from, Math.min(to, now), SCHEDULED_RUNS_MAX + 1);
  if (times.length === 0) throw refusal(`it has no past scheduled time ${range}`, datesOf(status));
  if (times.length > SCHEDULED_RUNS_MAX) {
    throw refusal(`more than ${SCHEDULED_RUNS_MAX} runs would wait: shorten the range`);
  }
  return { from, to: Math.min(to, now), times, timeZone, next, warning: next === undefined ? next : EFFECTS[busy] };
}

/** A sentence with the first and the last date of a schedule, if it has one. */
function datesOf({ from, until }: ScheduleStatus): string | undefined {
  const dates = Object.entries({ from, until }).flatMap(([word, ms]) => {
    return ms === undefined ? [] : `${word} ${new Date(ms).toISOString()}`;
  });
  return dates.length === 0 ? undefined : `It runs only ${dates.join(" ")}.`;
}
