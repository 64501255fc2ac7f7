/**
 * Deduplicates log records, so that a flood of repeats takes only a few lines.
 * @module
 */

import type { Clock } from "../../../base/clock.ts";
import { LOGGED_GROUPS_MAX, LOGGED_REPEATS_MS } from "../../../base/limits.ts";
import { writeLog } from "../../../base/log.ts";
import type { LogCode, LogRecord } from "../../../base/log_record.ts";

/** Different texts from one origin that get a line each. Further ones probably differ only by a key or a number. */
const VARIANTS_MAX = 3;

const MINUTE_MS = 60_000;

/**
 * The silence that ends a group. It grows each time the trouble returns within `resetMs`, so that trouble that comes
 * and goes soon stays in one group.
 */
const QUIET = { firstMs: MINUTE_MS, factor: 4, resetMs: 60 * MINUTE_MS } as const;

/** Messages that are lost within this time belong to one burst, as when a connection ends. */
const BURST_MS = 1_000;

/** A log record, with the keys by which it is deduplicated. */
export interface Occurrence {
  readonly code: LogCode;
  /** Where the record originated. Records with the same code and origin form a group. */
  readonly place: string;
  /** Distinguishes the record from others in its group. */
  readonly variant: string;
  /** Called only for what is logged. The console shows the `details` of the first of a group instead of its message. */
  readonly describe: () => { readonly record: LogRecord; readonly details?: string };
  /** How many lost messages the record reports. Its group then counts messages instead of records. */
  readonly lost?: number | undefined;
}

/** One incident: the records of one origin, up to a silence. */
interface Group {
  readonly variants: Set<string>;
  /** The silence after which the group has ended. */
  readonly quietMs: number;
  count: number;
  seenAt: number;
  loggedCount: number;
  /** The highest count that this group, or one that it follows, has reached. */
  peakCount: number;
  /** When the group began, or a repeat last caused a line. */
  loggedAt: number;
  /** Until when a repeat shows that the first record has begun a burst of lost messages. */
  burstUntil: number;
  /** The latest repeat, until it is logged. */
  latest?: Occurrence["describe"] | undefined;
}

/**
 * Logs the first record of a group. Repeats are counted, and the count is logged at the 10th, the 100th and so on,
 * every ten minutes while they continue, and at the end. After a silence, the next record begins a new group. It has no
 * timer, which would keep a process alive, or count as a leak in a test.
 */
export class Repeats {
  readonly #clock: Clock;
  readonly #groups: Map<string, Group> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Logs or counts a record. */
  add(occurrence: Occurrence): void {
    const { code, place, variant, describe, lost } = occurrence;
    const now = this.#clock.now();
    const wanted = `${code} ${place}`;
    // Codes never share a group, because a logger may filter one of them out.
    const key = this.#groups.has(wanted) || this.#makeRoom(now) ? wanted : code;
    const group = this.#groups.get(key);
    if (group === undefined || now - group.seenAt >= group.quietMs) return this.#begin(key, occurrence);
    group.seenAt = now;
    if (group.variants.size < VARIANTS_MAX && !group.variants.has(variant)) {
      group.variants.add(variant);
      group.count += lost ?? 0;
      group.loggedCount += lost ?? 0;
      return writeLog(describe().record);
    }
    group.latest = describe;
    group.count += lost ?? 1;
    const hasMoreDigits = `${group.count}`.length > `${group.peakCount}`.length;
    group.peakCount = Math.max(group.peakCount, group.count);
    const isDue = hasMoreDigits || now < group.burstUntil || now - group.loggedAt >= LOGGED_REPEATS_MS;
    if (!isDue) return;
    group.loggedAt = now;
    group.burstUntil = -Infinity;
    if (lost === undefined) this.#sumUp(group);
    else this.#sumUpAfterBurst(group, now + BURST_MS);
  }

  /** Logs the counts of repeats that have not been logged yet. */
  flush(): void {
    for (const group of this.#groups.values()) this.#sumUp(group);
  }

  /** Begins a group. If its trouble has returned, it does not repeat the variants and the sizes that the log has. */
  #begin(key: string, { variant, describe, lost }: Occurrence): void {
    const now = this.#clock.now();
    const last = this.#groups.get(key);
    if (last !== undefined) this.#sumUp(last);
    const recent = last !== undefined && now - last.seenAt < QUIET.resetMs ? last : undefined;
    const count = lost ?? 1;
    const group: Group = {
      variants: recent?.variants ?? new Set(),
      quietMs: recent === undefined ? QUIET.firstMs : recent.quietMs * QUIET.factor,
      count,
      seenAt: now,
      loggedCount: count,
      peakCount: Math.max(count, recent?.peakCount ?? 0),
      loggedAt: now,
      burstUntil: lost === undefined ? -Infinity : now + BURST_MS,
    };
    group.variants.add(variant);
    this.#groups.set(key, group);
    const { record, details } = describe();
    writeLog(record, details);
  }

  /** Logs a count once a macrotask has added nothing to it, so that one line covers a whole burst. */
  #sumUpAfterBurst(group: Group, deadline: number): void {
    const { count } = group;
    this.#clock.yield().then(() => {
      if (group.count > count && this.#clock.now() < deadline) this.#sumUpAfterBurst(group, deadline);
      else this.#sumUp(group);
    });
  }

  /** Drops quiet groups if there are too many. Returns whether another one fits. */
  #makeRoom(now: number): boolean {
    if (this.#groups.size < LOGGED_GROUPS_MAX) return true;
    for (const [key, group] of this.#groups) {
      if (now - group.loggedAt < LOGGED_REPEATS_MS) continue;
      this.#sumUp(group);
      this.#groups.delete(key);
    }
    return this.#groups.size < LOGGED_GROUPS_MAX;
  }

  #sumUp(group: Group): void {
    const { latest, count } = group;
    if (latest === undefined) return;
    const repeats = count - group.loggedCount;
    group.latest = undefined;
    group.loggedCount = count;
    const { record } = latest();
    const minutes = Math.floor((this.#clock.now() - group.seenAt) / MINUTE_MS);
    const age = minutes > 0 ? ` (last seen ${minutes} min ago)` : "";
    writeLog({ ...record, message: `${record.message}${age} [${repeats} more like this, ${count} in all]`, repeats });
  }
}
