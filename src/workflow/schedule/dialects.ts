/**
 * Translates the cron expressions of AWS, Quartz, Spring, Kubernetes and node-cron into the standard form, which is the
 * one that `croner` reads. Schedules store that form, so nodes that do not have this module read them correctly too.
 * @module
 */

import { CronPattern } from "croner";
import { textOf } from "../../base/data/error_text.ts";

/** The values that a field can have. */
interface CronField {
  readonly min: number;
  readonly max: number;
  /** The names of the field's values, starting at `min`. */
  readonly names?: readonly string[];
}

const MINUTE: CronField = { min: 0, max: 59 };
const HOUR: CronField = { min: 0, max: 23 };
const DAY: CronField = { min: 1, max: 31 };
const MONTH: CronField = {
  min: 1,
  max: 12,
  names: "JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER".split(" "),
};
const WEEKDAY: CronField = {
  min: 0,
  max: 6,
  names: "SUNDAY MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY".split(" "),
};
const YEAR: CronField = { min: 1970, max: 9999 };

/** All seven fields. The seconds have the same values as the minutes. */
const CRON_FIELDS = [MINUTE, MINUTE, HOUR, DAY, MONTH, WEEKDAY, YEAR];

/** Matches a numeric weekday, but not a step or the number after `#`. */
const WEEKDAY_NUMBER = /(?<=^|[,+-])\d+/g;

const STEP_OF_ONE = /^\*\/0*1$/;

/** An item such as `5/15`, `22-2/2` or `+FRI-MON#1`. */
const RANGE_PATTERN = /^(\+?)(\d+|[A-Z]{3})(?:-(\d+|[A-Z]{3}))?(?:\/(\d+))?(#\w|L)?$/;

/** The largest `n` in `L-n`. A larger one could fall before February 1, which Quartz and Spring treat differently. */
const DAYS_BEFORE_LAST_MAX = 27;

/**
 * Returns the standard form of an expression. It leaves an expression unchanged that `croner` reads correctly.
 *
 * @throws {RangeError} If the expression is invalid, or has more than one meaning.
 */
export function standardForm(cron: string): string {
  try {
    const standard = withoutStepOfOne(translate(cron));
    // The constructor validates the expression.
    new CronPattern(splitDaysBeforeLast(standard).pattern);
    checkOneMeaning(standard);
    return standard;
  } catch (cause) {
    const why = textOf(cause).replace(/^.*?(CronPattern|RangeError): /, "");
    throw new RangeError(`Cannot use "${cron}" as a cron expression: ${why}`, { cause });
  }
}

/**
 * Writes a step of one over all days or weekdays as `*`. `croner` takes such a step for a restriction, so beside the
 * other field it would match every day.
 */
function withoutStepOfOne(cron: string): string {
  const { day, weekday } = namedFields(cron);
  if (!isRestricted(day) || !isRestricted(weekday)) return cron;
  return fieldsOf(cron).map((field) => STEP_OF_ONE.test(field) ? "*" : field).join(" ");
}

function isRestricted(field: string | undefined): boolean {
  return field !== undefined && field !== "*" && field !== "?";
}

/** Refuses an expression in the standard form that other cron programs accept with another meaning. */
function checkOneMeaning(cron: string): void {
  const { hour, day = "*", month, weekday = "*" } = namedFields(cron);
  if (hour === "?" || month === "?") {
    throw new RangeError(
      '"?" cannot be the hour or month: write "*" for every one, or put an expression of AWS into "cron(...)"',
    );
  }
  // An expression of Quartz has seconds, and no weekday 0.
  const numbers: string[] = weekday.match(WEEKDAY_NUMBER) ?? [];
  if (day === "?" && fieldsOf(cron).length > 5 && numbers.length > 0 && !numbers.includes("0")) {
    throw new RangeError(
      'the weekday 1 is Monday in Spring, but Sunday in Quartz and AWS: write the days by name, as in "MON-FRI"',
    );
  }
  const matchesEither = isRestricted(day) && isRestricted(weekday) && !weekday.startsWith("+");
  if (matchesEither && (day.startsWith("*") || weekday.startsWith("*"))) {
    throw new RangeError(
      'after a "*", both the day of the month and the weekday must match in a crontab, but in Kubernetes either one. ' +
        `Write "+${weekday}" as the weekday for both, or a range in place of the "*" for either`,
    );
  }
}

/** Replaces `L-n`, which `croner` does not support, with `L` (last day of the month), and returns `n` separately. */
export function splitDaysBeforeLast(cron: string): { pattern: string; daysEarlier: number } {
  const [, days] = /^L-(\d+)$/.exec(namedFields(cron).day ?? "") ?? [];
  if (days === undefined) return { pattern: cron, daysEarlier: 0 };
  return { pattern: cron.replace(`L-${days}`, "L"), daysEarlier: Number(days) };
}

function translate(cron: string): string {
  const fields = fieldsOf(cron.toUpperCase());
  const [, wrapped] = /^\s*CRON\s*\((.*)\)\s*$/s.exec(cron.toUpperCase()) ?? [];
  if (wrapped !== undefined) return translateAws(fieldsOf(wrapped));
  const isAws = fields.length === 6 && (fields[2] === "?" || fields[4] === "?") && isAwsYear(fields[5]!);
  if (isStandard(cron)) {
    if (!isAws) return cron;
    throw new RangeError(
      `with six fields the seconds come first, and "?" cannot be the hour or month. If it comes from AWS, write ` +
        `"cron(${fieldsOf(cron).join(" ")})"; otherwise write "*" instead of "?"`,
    );
  }
  if (isAws) return translateAws(fields);
  if (/^(RATE\s*\(|@EVERY)/.test(fields.join(" "))) {
    throw new RangeError(
      'an interval does not say when it begins: name the times, as in "*/5 * * * *", or use the option every',
    );
  }
  if (/^(CRON_)?TZ=/.test(fields[0] ?? "")) throw new RangeError("pass the time zone as the option timeZone");
  return fields.length < 5 || fields.length > 7 ? cron : translateFields(fields);
}

/**
 * Translates an AWS expression, which has no seconds, ends with the year, and counts the weekdays from 1 for Sunday.
 */
function translateAws(fields: readonly string[]): string {
  if (fields.length !== 6) {
    throw new RangeError("an expression of AWS has six fields: minute, hour, day, month, weekday and year");
  }
  const [minute, hour, day, month, weekday, year] = fields.map((field) => field === "?" ? "*" : field);
  const days = weekday!.replace(WEEKDAY_NUMBER, (number) => {
    if (Number(number) >= 1 && Number(number) <= 7) return shortName(WEEKDAY, Number(number) - 1);
    throw new RangeError(`AWS counts the weekdays from 1 for Sunday to 7, so there is no weekday ${number}`);
  });
  // In AWS, an open-ended weekday step ends on Saturday, and a year step starts in 1970.
  const week = days.replace(/(?<=^|,)([A-Z]+)\//g, "$1-SAT/");
  const rest = [minute!, hour!, day!, month!, week];
  return translateFields(year === "*" ? rest : ["0", ...rest, year!.replace(/^\*?\//, `${YEAR.min}/`)]);
}

function isAwsYear(field: string): boolean {
  return /^([*/]|\d{4})/.test(field);
}

function translateFields(fields: readonly string[]): string {
  const first = fields.length === 5 ? 1 : 0;
  const translated = fields.map((text, index) => {
    return text.split(",").map((item) => translateItem(item, CRON_FIELDS[first + index]!)).join(",");
  });
  const standard = withoutStepOfOne(translated.join(" "));
  checkDayAndWeekday(standard);
  return standard;
}

/** Translates one item of a comma-separated field. Unknown syntax is left for `croner` to accept or reject. */
function translateItem(item: string, field: CronField): string {
  if (field === WEEKDAY && item === "L") return "SAT";
  if (item.startsWith("/")) return `*${item}`;
  const isName = (word: string) => field.names?.some((name) => name.startsWith(word));
  const short = item.replace(/[A-Z]{4,}/g, (word) => isName(word) ? word.slice(0, 3) : word);
  const [, plus, from, to, step, nth = ""] = RANGE_PATTERN.exec(short) ?? [];
  if (from === undefined || (to === undefined && step === undefined)) return short;
  const start = valueOf(from, field);
  const end = to === undefined ? field.max : valueOf(to, field);
  if (start === undefined || end === undefined || Number(step) === 0) return short;
  const reachesSeven = from === "7" || (start > 0 && (7 - start) % Number(step) === 0);
  if (field === WEEKDAY && to === undefined && reachesSeven) {
    throw new RangeError(`Spring, Quartz and Kubernetes disagree on whether "${item}" includes Sunday: list the days`);
  }
  // In the standard form, only a range that ends on Sunday may have an end that is lower than its start.
  const isStandardRange = start <= end ? from !== "7" || field !== WEEKDAY : field === WEEKDAY && /^(SUN|7)$/.test(to!);
  if (to !== undefined && (isStandardRange || field === YEAR)) return short;
  const isNamed = !/^\d/.test(from) && !/^\d/.test(to ?? "");
  const write = (value: number) => isNamed ? shortName(field, value) : `${value}`;
  const ranges = rangesOf(start, end, { field, step: Number(step ?? 1) }).map(([low, high]) => {
    if (low === high) return `${write(low)}${nth}`;
    return `${write(low)}-${write(high)}${step === undefined ? "" : `/${step}`}${nth}`;
  });
  return `${plus}${ranges.join(",")}`;
}

/** Splits a range that wraps around, such as the hours 22-2, into two. A step keeps its interval across the split. */
function rangesOf(start: number, end: number, { field, step }: { field: CronField; step: number }): [number, number][] {
  if (start <= end) return [[start, end]];
  const stepsToPassEnd = Math.floor((field.max - start) / step) + 1;
  const restart = start + stepsToPassEnd * step - (field.max - field.min + 1);
  return restart <= end ? [[start, field.max], [restart, end]] : [[start, field.max]];
}

/** Parses a number or a name, with Sunday as 0. Returns undefined if the field has no such value. */
function valueOf(text: string, field: CronField): number | undefined {
  if (field === WEEKDAY && text === "7") return 0;
  const index = field.names?.findIndex((name) => name.startsWith(text)) ?? -1;
  const value = index < 0 ? Number(text) : field.min + index;
  return value >= field.min && value <= field.max ? value : undefined;
}

function shortName(field: CronField, value: number): string {
  return field.names![value - field.min]!.slice(0, 3);
}

/** Refuses the combinations of a day of the month and a weekday on which the dialects disagree. */
function checkDayAndWeekday(cron: string): void {
  const { day = "*", weekday = "*" } = namedFields(cron);
  const hasBoth = isRestricted(day) && isRestricted(weekday);
  const { pattern, daysEarlier } = splitDaysBeforeLast(cron);
  if (pattern !== cron && (hasBoth || daysEarlier > DAYS_BEFORE_LAST_MAX)) {
    throw new RangeError(`"${day}" can count back at most ${DAYS_BEFORE_LAST_MAX} days, and takes no weekday`);
  }
  if (hasBoth && !weekday.startsWith("+") && isStandard(cron)) {
    throw new RangeError(
      "in Spring and node-cron both the day of the month and the weekday must match, but in Kubernetes either one. " +
        `Write "+${weekday}" as the weekday for both, or "${cron}" for either`,
    );
  }
}

function isStandard(cron: string): boolean {
  try {
    new CronPattern(cron);
    return true;
  } catch {
    return false;
  }
}

function fieldsOf(cron: string): string[] {
  return cron.match(/\S+/g) ?? [];
}

/** The fields of an expression in the standard form. A name such as `@daily` has none. */
export function namedFields(cron: string): Record<"hour" | "day" | "month" | "weekday" | "year", string | undefined> {
  const fields = fieldsOf(cron);
  const [hour, day, month, weekday, year] = fields.slice(fields.length === 5 ? 1 : 2);
  return { hour, day, month, weekday, year };
}
