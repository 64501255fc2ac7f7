/**
 * Times as people type them into a filter.
 * @module
 */

/** What {@linkcode parseTime} takes, for an error. */
export const TIME_FORMS =
  "an age such as 30m, 2h or 7d, an ISO date such as 2026-12-25, or ms (not seconds) since 1970";

const UNIT_MS = new Map([["s", 1_000], ["m", 60_000], ["min", 60_000], ["h", 3_600_000], ["d", 86_400_000]]);

/** The time of a trimmed text in ms since 1970; undefined if it is none. */
export function parseTime(text: string, now: number): number | undefined {
  // A number with another count of digits is in another unit.
  if (/^\d+$/.test(text)) return /^(0|[1-9]\d{11,12})$/.test(text) ? Number(text) : undefined;
  const [, amount, unit] = /^(\d+)\s*([a-z]+)$/i.exec(text) ?? [];
  if (unit === undefined) return parseDate(text.toUpperCase().replace(/\s+/g, " "));
  // "6M" is six months in other tools. Read as minutes, it would make a bulk delete remove nearly everything.
  const unitMs = unit === "M" ? undefined : UNIT_MS.get(unit.toLowerCase());
  return unitMs === undefined ? undefined : now - Number(amount) * unitMs;
}

/** Like {@linkcode parseTime}, for the inclusive end of a range: a date without a time includes its whole day. */
export function parseEndTime(text: string, now: number): number | undefined {
  return parseTime(/^\d{4}-\d\d-\d\d$/.test(text) ? `${text}T23:59:59.999` : text, now);
}

function parseDate(text: string): number | undefined {
  // `Date` takes 31 February for a day in March.
  const day = text.slice(0, 10);
  if (!/^\d{4}-\d\d-\d\d$/.test(day) || new Date(day).toJSON()?.slice(0, 10) !== day) return undefined;
  // Without a zone, the result would depend on that of the server.
  const [, time, zone = "Z"] = /^ ?[T ] ?(\d\d:[\d:.]+) ?(Z|[+-]\d\d:\d\d)?$/.exec(text.slice(10)) ?? [];
  const iso = time === undefined ? text.replace(/ [\d:.]+( ?[AP]M)?$/, "$& UTC") : `${day}T${time}${zone}`;
  const ms = Date.parse(iso);
  return Number.isNaN(ms) ? undefined : ms;
}
