/**
 * Computes the scheduled times of a cron expression in a time zone. `croner` finds the matching wall times, and this
 * module handles daylight saving transitions, at which `croner` alone drops some daily runs and duplicates others.
 * @module
 */

import { CronDate, CronPattern } from "croner";
import { namedFields, splitDaysBeforeLast } from "./dialects.ts";
import { CALENDARS_CACHED_MAX } from "./limits.ts";
import { DAY_MS, type TimeZone, zoneOf } from "./time_zone.ts";

const calendars = new Map<string, Calendar>();
const zones = new Map<string, TimeZone>();

/** The parser's tables of years, by the year field of an expression. Each takes 80 KB, so calendars share them. */
const yearTables = new Map<string, number[]>();

/** A series of scheduled times. */
export abstract class ScheduledTimes {
  /** Returns the first scheduled time after `after`, in Unix milliseconds, or undefined if there is none. */
  abstract next(after: number): number | undefined;

  /** The scheduled times from `first` to `last`, but no more than `count`. */
  between(first: number, last: number, count: number): number[] {
    const instants: number[] = [];
    let at = this.next(Math.ceil(first) - 1);
    for (; at !== undefined && at <= last && instants.length < count; at = this.next(at)) instants.push(at);
    return instants;
  }
}

/**
 * Finds the scheduled times of one cron expression in one time zone.
 *
 * An expression that names every hour follows real time: it has scheduled times in both passes of a repeated hour, and
 * none in a skipped one. Any other expression has one scheduled time for each of its wall times. That is the first pass
 * of a repeated time, and the end of the gap for a skipped time.
 */
export class Calendar extends ScheduledTimes {
  readonly #cron: CronPattern;
  /** How many ms before a match of `#cron` the scheduled wall time is, for expressions such as `L-3`. */
  readonly #offsetBeforeMatchMs: number;
  readonly #zone: TimeZone;
  readonly #hasEveryHour: boolean;

  private constructor(cron: string, zone: TimeZone) {
    super();
    this.#zone = zone;
    const { pattern, daysEarlier } = splitDaysBeforeLast(cron);
    this.#cron = new CronPattern(pattern);
    this.#cron.year = cached(yearTables, namedFields(pattern).year ?? "*", () => this.#cron.year);
    this.#offsetBeforeMatchMs = daysEarlier * DAY_MS;
    this.#hasEveryHour = this.#cron.hour.every(Boolean);
  }

  /**
   * The calendar of an expression in the standard form.
   *
   * @throws {RangeError} If the zone is invalid.
   */
  static of(cron: string, timeZone: string): Calendar {
    return cached(calendars, `${timeZone}\0${cron}`, () => new Calendar(cron, cached(zones, timeZone, zoneOf)));
  }

  next(after: number): number | undefined {
    after = Math.floor(after);
    const offset = this.#zone.offsetAt(after);
    for (let wall = this.#nextWallTime(after + offset); wall !== undefined; wall = this.#nextWallTime(wall)) {
      const instant = this.#instantsOf(wall).find((instant) => instant > after);
      if (instant !== undefined) return Math.min(instant, this.#nextInRepeatedHour(after, offset) ?? Infinity);
    }
    return this.#nextInRepeatedHour(after, offset);
  }

  #nextWallTime(after: number): number | undefined {
    const utcOffset = 0;
    const match = new CronDate(new Date(after + this.#offsetBeforeMatchMs), utcOffset).increment(this.#cron, {}, false);
    return match === null ? undefined : match.getTime() - this.#offsetBeforeMatchMs;
  }

  #instantsOf(wall: number): number[] {
    const instants = this.#zone.instantsOf(wall);
    if (this.#hasEveryHour) return instants;
    return [instants[0] ?? this.#zone.changeBetween(wall - DAY_MS, wall + DAY_MS)];
  }

  /**
   * If the clocks are about to go back, returns the first match in the second pass of the repeated time.
   * `#nextWallTime` would miss that match, because it only searches forward in wall time.
   */
  #nextInRepeatedHour(after: number, offset: number): number | undefined {
    if (!this.#hasEveryHour) return undefined;
    const nextOffset = this.#zone.offsetAt(after + DAY_MS);
    if (nextOffset >= offset) return undefined;
    const change = this.#zone.changeBetween(after, after + DAY_MS);
    const wall = this.#nextWallTime(change + nextOffset - 1);
    return wall !== undefined && wall < change + offset ? wall - nextOffset : undefined;
  }
}

function cached<T>(cache: Map<string, T>, key: string, make: (key: string) => T): T {
  if (!cache.has(key)) {
    if (cache.size >= CALENDARS_CACHED_MAX) cache.clear();
    cache.set(key, make(key));
  }
  return cache.get(key)!;
}
