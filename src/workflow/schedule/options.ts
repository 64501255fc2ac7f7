/**
 * Checks the arguments of a schedule's `set` and `backfill`, and converts them to the form that is sent and stored.
 * @module
 */

import { shown } from "../../keyed/kind.ts";
import { DELAY_MAX_MS } from "../limits.ts";
import { encodeValue } from "../../store/value/workflow_values.ts";
import { type KnownOptions, refuseUnknown } from "../../base/options/check_options.ts";
import { Calendar } from "./calendar.ts";
import { standardForm } from "./dialects.ts";
import { CRON_LENGTH_MAX, SCHEDULE_INPUT_LENGTH_MAX, TIME_MAX } from "./limits.ts";
import { type Rule, textOfRule } from "./rule.ts";
import type { IntervalOptions, ScheduleOptions } from "./schedule.ts";
import type { ScheduleSpec } from "./scheduler.ts";
import { DAY_MS, normalizeZoneName } from "./time_zone.ts";

const BUSY_POLICIES = ["skip", "wait", "replace", "allow"] as const;
const MISSED_POLICIES = ["last", "all", "none"] as const;

const SCHEDULE_OPTIONS: KnownOptions = {
  call: "set() of a schedule",
  names: ["cron", "timeZone", "input", "busy", "missed", "every", "from", "until"],
};

/**
 * One year. As a Unix time in ms, any smaller number is in 1970. That includes each Unix time in seconds before 2969.
 */
const YEAR_MS = 365 * DAY_MS;

/**
 * Converts the options of `set` to a `ScheduleSpec`. `now` is the store's time.
 *
 * @throws {TypeError | RangeError} If an option is invalid.
 */
export function specOf(schedule: ScheduleOptions<unknown> | IntervalOptions<unknown>, now: number): ScheduleSpec {
  refuseUnknown(SCHEDULE_OPTIONS, schedule);
  const { cron, every, from, until, timeZone = "UTC", busy = "skip", missed = "last", input: value } =
    (schedule ?? {}) as ScheduleOptions<unknown> & { every?: number };
  if (every !== undefined && (cron !== undefined || schedule.timeZone !== undefined)) {
    throw new TypeError(
      "Cannot set a schedule with every and also cron or timeZone: pass either an interval, which has no time zone, " +
        "or a cron expression",
    );
  }
  if (every === undefined && (typeof cron !== "string" || typeof timeZone !== "string")) {
    throw new TypeError(
      'Cannot set a schedule: cron and timeZone must be strings, as in { cron: "30 2 * * *" }. For an interval, ' +
        "pass every instead",
    );
  }
  const rule: Rule = {
    ...every === undefined ? { cron: checkCron(cron) } : { every: checkInterval(every) },
    ...from !== undefined && { from: checkDate("from", from, now) },
    ...until !== undefined && { until: checkDate("until", until, now) },
  };
  if ((rule.from ?? 0) > (rule.until ?? TIME_MAX)) {
    throw new RangeError(`Cannot set the schedule ${textOfRule(rule)}: it ends before it begins`);
  }
  const times = { cron: textOfRule(rule), timeZone: normalizeZoneName(timeZone) };
  if (rule.cron !== undefined) Calendar.of(rule.cron, times.timeZone);
  const input = encodeValue(value, "the input");
  if (input !== undefined && input.length > SCHEDULE_INPUT_LENGTH_MAX) {
    throw new RangeError(
      `Cannot schedule an input of ${input.length} characters: the limit is ${SCHEDULE_INPUT_LENGTH_MAX}`,
    );
  }
  const plan = {
    ...times,
    busy: oneOf(BUSY_POLICIES, "busy", busy),
    missed: oneOf(MISSED_POLICIES, "missed", missed),
    input,
  };
  // A cron expression without dates is stored without a rule.
  return plan.cron === rule.cron ? plan : { ...plan, rule };
}

/**
 * Converts one end of a backfill's range to a Unix time in ms. `now` is the store's time.
 *
 * @throws {RangeError} If the time is invalid, or is a Unix time in seconds.
 */
export function backfillTimeOf(time: Date | number, now: number): number {
  // A backfill may begin at 0 or long ago, so refuse only a number that is implausible as ms and plausible as seconds.
  if (typeof time === "number" && time < now - DELAY_MAX_MS && Math.abs(time * 1_000 - now) <= DELAY_MAX_MS) {
    throw new RangeError(
      `Cannot backfill from or to ${time}, which is in 1970: multiply seconds by 1,000, or pass a Date`,
    );
  }
  const ms = time instanceof Date ? time.getTime() : time;
  if (typeof ms === "number" && ms >= 0 && ms <= TIME_MAX) return ms;
  throw new RangeError(`Cannot backfill from or to ${time}: pass a Date or ms, between the years 1970 and 9999`);
}

function checkCron(cron: string): string {
  if (cron.length <= CRON_LENGTH_MAX) return standardForm(cron);
  throw new RangeError(`Cannot use a cron expression of ${cron.length} characters: the limit is ${CRON_LENGTH_MAX}`);
}

/**
 * Requires whole seconds, as a cron expression does. That also catches most values that are in seconds instead of ms,
 * such as 3,600.
 */
function checkInterval(every: number): number {
  const problem = `Cannot set a schedule with every: ${shown(every)}`;
  if (typeof every !== "number") throw new TypeError(`${problem}. Pass a number of ms, such as 5 * 60_000`);
  if (every > 0 && every % 1_000 === 0 && every <= DELAY_MAX_MS) return every;
  throw new RangeError(`${problem}. The interval is in ms, and must be a multiple of 1,000, from 1 s to ten years`);
}

function checkDate(option: "from" | "until", time: Date | number, now: number): number {
  const ms = time instanceof Date ? time.getTime() : time;
  const problem = `Cannot set a schedule with ${option}: ${shown(ms)}`;
  if (typeof ms !== "number") throw new TypeError(`${problem}. Pass a Date, or a Unix time in ms`);
  if (!(ms >= 0 && ms <= TIME_MAX)) throw new RangeError(`${problem}. Pass a time between the years 1970 and 9999`);
  // A number in 1970 is usually a duration or a time in seconds, unless a test's clock is near 1970 too.
  const isImplausible = typeof time === "number" && ms < Math.min(YEAR_MS, now - DELAY_MAX_MS);
  if (isImplausible && !(option === "from" && ms === 0)) {
    throw new RangeError(`${problem}, which is in 1970. Pass a Date or a Unix time in ms, not seconds or a duration`);
  }
  return Math.floor(ms);
}

function oneOf<T extends string>(choices: readonly T[], option: string, value: T): T {
  if (choices.includes(value)) return value;
  throw new RangeError(`Cannot set a schedule: ${option} must be one of "${choices.join('", "')}", but is "${value}"`);
}
